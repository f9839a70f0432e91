// Runs coturn on loopback over UDP, TCP and TLS, with one user. It relays to 127.0.0.1 and rejects 127.0.0.9.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';
import { selfSigned } from '../../../tools/self-signed.ts';

export const TURN_USER = { username: 'ann', credential: 'secret' };

export interface Coturn {
  /** The port for all three transports. coturn detects TLS from the first bytes. */
  readonly port: number;
  /** PEM, self-signed, for `localhost`. */
  readonly certificate: string;
  readonly output: () => string;
  readonly stop: () => Promise<void>;
}

const acceptsConnections = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.destroy());
    socket.on('error', () => {}).on('close', (hadError) => resolve(!hadError));
  });

export async function startCoturn(...flags: string[]): Promise<Coturn> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-coturn-'));
  const { key, cert } = selfSigned('localhost');
  writeFileSync(join(folder, 'key.pem'), key);
  writeFileSync(join(folder, 'cert.pem'), cert);
  const port = await freePort();
  const settings = [
    `-n -v --listening-ip=127.0.0.1 --relay-ip=127.0.0.1 --listening-port=${port} --tls-listening-port=${port} --no-dtls --no-cli`,
    `--lt-cred-mech --user=${TURN_USER.username}:${TURN_USER.credential} --realm=turn.test --cert=./cert.pem --pkey=./key.pem`,
    '--allow-loopback-peers --denied-peer-ip=127.0.0.9 --relay-threads=0 --db=./turn.db --pidfile=./pid --log-file=stdout',
  ];
  const daemon = startDaemon('turnserver', [...settings.join(' ').split(' '), ...flags], folder);
  const stop = (): Promise<void> => daemon.stop().then(() => rmSync(folder, { recursive: true, force: true }));
  await whenReady(daemon, () => isUdpPortTaken(port) && acceptsConnections(port), 30_000).catch((error) =>
    stop().then(() => Promise.reject(error)),
  );
  return { port, certificate: readFileSync(join(folder, 'cert.pem'), 'utf8'), output: daemon.output, stop };
}
