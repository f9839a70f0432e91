// Lets a node that took a port only by default hand it to a later command that needs that port. The first node
// listens on an owner-only Unix socket that is named after the port, and releases the port when the second one connects.

import { chmodSync, existsSync, readlinkSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';

/** A suspended holder delays the error "the port is in use" by this time. */
const RELEASE_MS_MAX = 10_000;

/** Network namespaces have separate ports, but may share a temporary folder. */
const networkNamespaceId = (): string => tryOr('0', () => readlinkSync('/proc/self/ns/net').replace(/\D/g, ''));

export const handoverPathOf = (port: number): string =>
  join(tmpdir(), `quilt-port-${process.getuid?.() ?? 0}-${networkNamespaceId()}-${port}.sock`);

/**
 * Offers a port that this process holds, and calls `release` at most once. Returns a function that withdraws the offer. If
 * the socket cannot be created, there is no offer, and the node keeps the port.
 */
export async function offerPort(port: number, release: () => void): Promise<() => void> {
  const path = handoverPathOf(port);
  const server = createServer((socket) => {
    if (server.listening) {
      server.close();
      release();
    }
    socket.destroy();
  }).unref();
  const withdraw = (): void => void server.close();
  try {
    // This process holds the port, so an existing socket belongs to a node that was killed.
    rmSync(path, { force: true });
    await new Promise<void>((resolve, reject) => server.on('error', reject).listen(path, resolve));
    chmodSync(path, 0o600);
  } catch {
    withdraw();
  }
  return withdraw;
}

const isInUse = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE'));
    probe.listen(port, host, () => probe.close(() => resolve(false)));
  });

export const isPortOffered = (port: number): boolean => existsSync(handoverPathOf(port));

/** Asks for a port if another node offers it. Never fails, because listening reports a port that stays in use. */
export async function claimPort({ host, port }: { readonly host: string; readonly port: number }): Promise<void> {
  // An address that fails for another reason, such as a mistyped host, must not cost the holder its port.
  if (!isPortOffered(port) || !(await isInUse(host, port))) return;
  await new Promise((resolve) => {
    const socket = connect({ path: handoverPathOf(port), signal: AbortSignal.timeout(RELEASE_MS_MAX) });
    socket.on('error', resolve).on('close', resolve).resume();
  });
}
