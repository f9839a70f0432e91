// Observes the guest's services from outside, with no code of quilt-swarm. Emulation makes all timing unreliable, so
// the lab waits for states.

import { connect } from 'node:net';
import { sleep } from '../kubernetes/api.ts';

export type Expectation = string | RegExp | { readonly min?: number; readonly max?: number };

const POLL_MS = 500;
/** Longer than any stall of a healthy guest, which would otherwise pass for the effect of a fault. */
const TIMEOUT_MS = 3000;

function isMet(value: string | number, expected: Expectation): boolean {
  if (typeof expected === 'string') return value === expected;
  if (expected instanceof RegExp) return expected.test(String(value));
  return value !== '' && Number(value) >= (expected.min ?? 0) && Number(value) <= (expected.max ?? Infinity);
}

/** Polls until the observation meets the expectation, and returns it. */
export async function expectSoon(
  subject: string,
  observe: () => Promise<string | number>,
  expected: Expectation,
  limitMs = 60_000,
): Promise<string | number> {
  for (const deadline = AbortSignal.timeout(limitMs); ; await sleep(POLL_MS)) {
    const value = await observe();
    if (isMet(value, expected)) return value;
    const expectedText = expected instanceof RegExp ? expected : JSON.stringify(expected);
    if (deadline.aborted) throw new Error(`${subject} is ${JSON.stringify(value)}, but should be ${expectedText}`);
  }
}

/** `silent` means that the connection was accepted, and `unreachable` that nothing came back at all. */
type ServiceState = 'responding' | 'silent' | 'refusing' | 'unreachable';

function exchange(host: string, port: number): Promise<{ state: ServiceState; connectMs: number }> {
  return new Promise((resolve) => {
    const startMs = performance.now();
    let connectMs = Infinity;
    const socket = connect({ host, port, timeout: TIMEOUT_MS }, () => {
      connectMs = performance.now() - startMs;
      // Redis responds with PONG, and nginx with status 400.
      socket.write('PING\r\n');
    });
    const finish = (state: ServiceState): void => {
      socket.destroy();
      resolve({ state, connectMs });
    };
    socket.on('data', () => finish('responding'));
    socket.on('timeout', () => finish(socket.connecting ? 'unreachable' : 'silent'));
    for (const event of ['error', 'end']) socket.on(event, () => finish('refusing'));
  });
}

export const serviceState = async (host: string, port: number): Promise<ServiceState> => (await exchange(host, port)).state;

/** Returns the fastest of five TCP handshakes, because a stall can only make one slower. */
export async function roundTripMs(host: string, port: number): Promise<number> {
  let fastestMs = Infinity;
  for (let count = 0; count < 5; count++) fastestMs = Math.min(fastestMs, (await exchange(host, port)).connectMs);
  return Math.round(fastestMs);
}

export async function downloadRateBps(url: string): Promise<number> {
  const startMs = performance.now();
  const { byteLength } = await (await fetch(url)).arrayBuffer();
  return Math.round((byteLength * 8000) / (performance.now() - startMs));
}
