// Gathers the candidates that need a server (RFC 8445, 5.1.1.2), concurrently: a server-reflexive one from each `stun:`
// URL and a relayed one from each `turn:` URL. A failing server is recorded at the address gate and does not fail the
// link.

import { isIPv6 } from 'node:net';
import { ask } from './ask.ts';
import { formatCandidate, type Place, placeText, priorityOf } from './candidate.ts';
import { type AdmittedServer, failureOfError, targetFailure } from './gate.ts';
import type { Paths, PathsInit } from './paths.ts';
import { ATTRIBUTE, METHOD, placeOf } from './stun.ts';
import { Relay, type RelayInit } from './turn.ts';
import { datagramLine, type LineUser, streamLine } from './turn-line.ts';
import type { LinkInit } from './types.ts';

export interface Gathering
  extends Pick<PathsInit, 'network' | 'ports' | 'routes' | 'gate'>,
    Pick<RelayInit, 'clock' | 'takeCheck' | 'onTrouble'> {
  readonly paths: Paths;
  readonly onCandidate: (line: string) => void;
}

/** Timeout for a server that the link can do without. Without trickle ICE, the description waits this long. */
const OPTIONAL_WAIT_MS = 3_000;
/** RFC 8656, 7.4. */
const PORTS_TRIED = 3;

/** Resolves after the last candidate. Never rejects. */
export async function gather({ iceServers, isRelayOnly, timeoutMs }: LinkInit, gathering: Gathering): Promise<void> {
  const { gate, onCandidate } = gathering;
  const waitMs = isRelayOnly ? timeoutMs : Math.min(timeoutMs, OPTIONAL_WAIT_MS);
  const told = new Set<string>();
  const servers = (await gate.servers(iceServers)).filter(({ isRelay }) => isRelay || !isRelayOnly);
  const askOne = async (server: AdmittedServer, rank: number): Promise<void> => {
    const type = server.isRelay ? 'relay' : 'srflx';
    const place = await (server.isRelay ? relayed : reflexive)(server, waitMs, gathering).catch((error) => {
      gate.note(failureOfError(server.isRelay ? 'turn' : 'ice', server.url, error));
      return null;
    });
    if (place === null || told.has(placeText(place))) return;
    told.add(placeText(place));
    onCandidate(formatCandidate(type, { ...place, priority: priorityOf(type, rank) }));
  };
  await Promise.all(servers.map(askOne));
}

async function reflexive(server: AdmittedServer, timeoutMs: number, gathering: Gathering): Promise<Place | null> {
  const { clock, network, ports, routes, gate, paths } = gathering;
  const socket = await paths.socketAt(await routes.sourceToward(server.address));
  const to = network.address(server.address, server.port);
  const send = (request: Uint8Array): void => socket.send(request, to);
  const response = await ask(
    { clock, askers: ports.askers, signal: gate.signal, timeoutMs, isReliable: false, send },
    METHOD.binding,
    [],
    null,
  );
  const mapped = response === null ? null : placeOf(response, ATTRIBUTE.mappedAddress);
  if (mapped === null) gate.note(targetFailure('ice-no-answer', `${server.url} returned no mapped address within ${timeoutMs} ms`));
  const isHostCandidate = mapped?.host === gate.source && mapped.port === socket.local.port;
  return isHostCandidate ? null : mapped;
}

async function relayed(server: AdmittedServer, timeoutMs: number, gathering: Gathering): Promise<Place | null> {
  const { clock, network, ports, routes, gate, paths, takeCheck, onTrouble } = gathering;
  const to = network.address(server.address, server.port);
  for (let tries = 0; tries < PORTS_TRIED && !gate.signal.aborted; tries++) {
    const socket = server.transport === 'udp' ? await ports.take(await routes.sourceToward(server.address), false) : null;
    const openLine = (user: LineUser) => (socket === null ? streamLine(server, clock, user) : datagramLine(socket, to, user));
    const relay = new Relay({ clock, network, askers: ports.askers, server, openLine, takeCheck, onTrouble });
    paths.adopt(relay);
    const outcome = await relay.allocate(isIPv6(gate.source), timeoutMs);
    if (outcome === 'failed') break;
    if (outcome === 'mismatch') continue;
    paths.pairRelay(relay);
    return relay.local;
  }
  return null;
}
