// Draws the combinations of the differential suite. A combination depends only on its seed, so one that fails can be run alone.

import { keyedRng, type Rng } from '../../../node/base/rng.ts';
import { BEHAVIORS, type Behavior, type HOSTS } from '../web/layout.ts';

/** A listener uses the lightweight WebSocket client, and a sender the full one. */
export const CLIENTS = ['yaml', 'script', 'k6', 'ws-listener', 'ws-sender'] as const;
const LOAD_MODELS = ['users', 'arrivals', 'iterations', 'stay-near-timeout'] as const;
const HANGING_TIMEOUT_MS = 3_000;
/** Where no timeout is intended, a busy machine must not cause one. It stays below the default graceful stop. */
const UNREACHED_TIMEOUT_MS = 8_000;

/** How the requests of a combination reach nginx. */
export interface Path {
  readonly host: keyof typeof HOSTS;
  readonly transport: 'plain' | 'tls' | 'http2';
  readonly hasProxy: boolean;
  readonly method: 'GET' | 'POST';
  readonly nodes: number;
  /** If true, all fast paths are disabled. */
  readonly isPortable: boolean;
}

export interface Combination extends Path {
  readonly seed: number;
  readonly client: (typeof CLIENTS)[number];
  readonly behavior: Behavior;
  readonly load: (typeof LOAD_MODELS)[number];
  readonly timeoutMs: number;
  /** The stay of each arrival. */
  readonly stayMs: number;
}

export type ClientPath = Path & Pick<Combination, 'client'>;

export const isWebSocket = ({ client }: Pick<Combination, 'client'>): boolean => client.startsWith('ws-');
export const isBroken = ({ behavior }: Combination): boolean => behavior !== 'healthy' && behavior !== 'slow';

export const pickerOf =
  (rng: Rng) =>
  <const T>(choices: readonly T[]): T =>
    choices[rng.below(choices.length)] as T;

export function drawPath(rng: Rng, client: Combination['client']): Path {
  const pick = pickerOf(rng);
  const host = pick(['address', 'name', 'several', 'failover']);
  const transport = pick(isWebSocket({ client }) ? ['plain', 'tls'] : ['plain', 'tls', 'http2']);
  // The lightweight client has no proxy support, and k6 never uses a proxy for a loopback address.
  const canUseProxy = client !== 'ws-listener' && !(client === 'k6' && host === 'address');
  const hasProxy = canUseProxy && rng.below(4) === 0;
  const method = pick(['GET', 'POST']);
  const nodes = pick([1, 1, 1, 2]);
  return { host, transport, hasProxy, method, nodes, isPortable: rng.below(3) === 0 };
}

/** Any 25 consecutive seeds pair every client with every behavior. The other choices are random. */
export function drawCombination(seed: number): Combination {
  const rng = keyedRng(seed);
  const pick = pickerOf(rng);
  const client = CLIENTS[seed % CLIENTS.length]!;
  const behavior = BEHAVIORS[Math.floor(seed / CLIENTS.length) % BEHAVIORS.length]!;
  const load = pick(LOAD_MODELS.filter((model) => model !== 'iterations' || client !== 'ws-listener'));
  const timeoutMs = behavior === 'hanging' ? HANGING_TIMEOUT_MS : UNREACHED_TIMEOUT_MS;
  const stayMs = timeoutMs + (load === 'stay-near-timeout' ? pick([-200, 0, 0, 40]) : 1_000);
  const combination = { seed, client, behavior, load, timeoutMs, stayMs, ...drawPath(rng, client) };
  return client === 'k6' ? forK6(combination) : combination;
}

/**
 * Returns the nearest path whose outcomes k6 can see. k6 does not try a second address. After a reset, Go silently repeats a
 * GET over HTTP/1.1, and any request over HTTP/2.
 */
export function pathForK6(path: Path, hasResets: boolean): Path {
  const { host, transport } = path;
  const reachable: Path = { ...path, host: host === 'failover' ? 'name' : host };
  return hasResets ? { ...reachable, method: 'POST', transport: transport === 'http2' ? 'tls' : transport } : reachable;
}

export const forK6 = (combination: Combination): Combination => ({
  ...combination,
  ...pathForK6(combination, combination.behavior === 'resetting'),
  client: 'k6',
});

export const describePath = ({ host, transport, hasProxy, isPortable }: Path): string =>
  [host, transport, ...(hasProxy ? ['proxy'] : []), ...(isPortable ? ['portable'] : [])].join(' + ');

export function describeCombination(combination: Combination): string {
  const { seed, client, behavior, load, nodes } = combination;
  return `seed ${seed}: ${client}, ${load}, ${describePath(combination)}, ${behavior} target, ${nodes === 1 ? 'one node' : 'two nodes'}`;
}
