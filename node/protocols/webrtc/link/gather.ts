// Gathers the candidates that need a server (RFC 8445, 5.1.1.2), concurrently: a server-reflexive one from each `stun:`
// URL and a relayed one from each `turn:` URL. A failing server is recorded at the address gate and does not fail the
// link.

import { isIPv6 } from 'node:net';
import { addressText } from '../../../base/host-port.ts';
import { type AdmittedServer, linkFailureOfError, linkTargetFailure } from './address-gate.ts';
import { candidatePriority, formatCandidate, type IceAddress } from './candidate.ts';
import type { FramedStreamListener, StreamContext } from './framed-stream.ts';
import type { LinkPaths, LinkPathsInit } from './paths.ts';
import { ATTRIBUTE, METHOD, stunAddressOf } from './stun.ts';
import { sendStunRequest } from './stun-transaction.ts';
import { TurnRelay, type TurnRelayInit } from './turn.ts';
import { createStreamTurnTransport, createUdpTurnTransport } from './turn-transport.ts';
import type { LinkInit } from './types.ts';

export interface GatherContext
  extends Pick<LinkPathsInit, 'network' | 'ports' | 'routes' | 'gate'>,
    StreamContext,
    Pick<LinkInit, 'tls'>,
    Pick<TurnRelayInit, 'clock' | 'onCheck' | 'onFailure'> {
  readonly paths: LinkPaths;
  readonly onCandidate: (line: string) => void;
}

/** Timeout for a server that the link can do without. Without trickle ICE, the description waits this long. */
const OPTIONAL_WAIT_MS = 3_000;
/** The least time for one address of a server that has others. An allocation over TLS takes four round trips. */
const ADDRESS_WAIT_MS = 1_500;
/** RFC 8656, 7.4. */
const ALLOCATE_ATTEMPTS_MAX = 3;

/** Resolves after the last candidate. Never rejects. */
export async function gatherServerCandidates({ iceServers, isRelayOnly, timeoutMs }: LinkInit, context: GatherContext): Promise<void> {
  const { gate, onCandidate } = context;
  const waitMs = isRelayOnly ? timeoutMs : Math.min(timeoutMs, OPTIONAL_WAIT_MS);
  const emitted = new Set<string>();
  const servers = (await gate.servers(iceServers)).filter(({ isRelay }) => isRelay || !isRelayOnly);
  const gatherFrom = async (server: AdmittedServer, rank: number): Promise<void> => {
    const type = server.isRelay ? 'relay' : 'srflx';
    const gathered = await gatherWithFailover(server, waitMs, context);
    if (gathered === null || emitted.has(addressText(gathered))) return;
    emitted.add(addressText(gathered));
    onCandidate(formatCandidate(type, { ...gathered, priority: candidatePriority(type, rank) }));
  };
  await Promise.all(servers.map(gatherFrom));
}

async function gatherWithFailover(server: AdmittedServer, waitMs: number, context: GatherContext): Promise<IceAddress | null> {
  const { clock, gate } = context;
  const { failover, isRelay } = server;
  const limitMs = Math.min(waitMs, Math.max(ADDRESS_WAIT_MS, (failover?.deadlineMs ?? Infinity) - clock.nowMs()));
  const gathered = await (isRelay ? gatherRelayed : gatherReflexive)(server, limitMs, context).catch((error) => {
    gate.note(linkFailureOfError(isRelay ? 'turn' : 'ice', server.url, error));
    return null;
  });
  if (gathered !== null) failover?.succeed();
  else if (!gate.signal.aborted && failover?.advance('silent'))
    return gatherWithFailover({ ...server, address: failover.address }, waitMs, context);
  return gathered === 'redundant' ? null : gathered;
}

/** A mapped address that equals the host candidate is redundant (RFC 8445, 5.1.3). */
async function gatherReflexive(
  server: AdmittedServer,
  timeoutMs: number,
  context: GatherContext,
): Promise<IceAddress | 'redundant' | null> {
  const { clock, network, ports, routes, gate, paths } = context;
  const socket = await paths.socketAt(await routes.sourceToward(server.address));
  const to = network.address(server.address, server.port);
  const send = (request: Uint8Array): void => socket.send(request, to);
  const response = await sendStunRequest(
    { clock, transactions: ports.transactions, signal: gate.signal, timeoutMs, isReliable: false, send },
    METHOD.binding,
    [],
    null,
  );
  const mapped = response === null ? null : stunAddressOf(response, ATTRIBUTE.mappedAddress);
  if (mapped === null) gate.note(linkTargetFailure('ice-no-answer', `${server.url} returned no mapped address within ${timeoutMs} ms`));
  const isHostCandidate = mapped?.host === gate.source && mapped.port === socket.local.port;
  return isHostCandidate ? 'redundant' : mapped;
}

async function gatherRelayed(server: AdmittedServer, timeoutMs: number, context: GatherContext): Promise<IceAddress | null> {
  const { clock, network, ports, routes, gate, paths, onCheck, onFailure } = context;
  const to = network.address(server.address, server.port);
  for (let attempt = 0; attempt < ALLOCATE_ATTEMPTS_MAX && !gate.signal.aborted; attempt++) {
    const socket = server.transport === 'udp' ? await ports.acquire(await routes.sourceToward(server.address), false) : null;
    const openTransport = (user: FramedStreamListener) =>
      socket === null ? createStreamTurnTransport(server, context, user) : createUdpTurnTransport(socket, to, user);
    const relay = new TurnRelay({ clock, network, transactions: ports.transactions, server, openTransport, onCheck, onFailure });
    paths.adopt(relay);
    const outcome = await relay.allocate(isIPv6(gate.source), timeoutMs);
    if (outcome === 'failed') break;
    if (outcome === 'mismatch') continue;
    paths.pairRelay(relay);
    return relay.local;
  }
  return null;
}
