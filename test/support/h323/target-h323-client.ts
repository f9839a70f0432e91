// An H.323 terminal for tests that call the embedded target or a scripted peer. It records the events of its calls and
// can wait for them.

import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { ChannelKind, H323LocalMedia } from '../../../node/protocols/h323/control/types.ts';
import { createH323Stack } from '../../../node/protocols/h323/stack.ts';
import type { H323Terminal } from '../../../node/protocols/h323/terminal.ts';
import type {
  H323Address,
  H323Call,
  H323CallEvent,
  H323Procedures,
  H323RegisterInit,
  H323StackInit,
  H323TerminalInit,
} from '../../../node/protocols/h323/types.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { drawAt, RANDOM_STREAMS } from '../../../node/target/random.ts';
import { until } from '../until.ts';

export const HOST = '127.0.0.1';
export const SLOW: H323Procedures = { isFastConnect: false, isTunnelling: false, isEarlyH245: false };
export const TUNNELLED: H323Procedures = { ...SLOW, isTunnelling: true };
export const FAST: H323Procedures = { isFastConnect: true, isTunnelling: true, isEarlyH245: true };

/** Differs from the target's seed. */
const SEED = 2;
let draws = 0;

const nowMs = (): number => performance.now();
/** Long timers, so that a slow machine causes no timeouts or retransmissions. */
const LONG_TIMERS = { connectMs: 60_000, setupMs: 60_000, controlMs: 60_000, rasMs: 60_000 };

function onError(error: unknown): never {
  throw error;
}

export const realTimers = () => createTimers({ nowMs, onFired() {}, onError });
export const udpNetwork = () => createUdpNetwork({ nowMs, kind: 'dgram' });

/** Puts all media kinds on the same port, as a worker does. */
export function mediaAt(port: number, audio = 'PCMU', video?: string): H323LocalMedia {
  const addresses = { rtp: { host: HOST, port }, rtcp: { host: HOST, port: port + 1 } };
  const videoStream = video === undefined ? null : { ...addresses, codecs: [video], bitsPerSecond: 384_000 };
  return {
    audio: { ...addresses, codecs: [audio], bitsPerSecond: 64_000, ptimeMs: 20 },
    video: videoStream,
    content: videoStream,
    hasTelephoneEvents: true,
  };
}

export async function openTerminal(init: Partial<H323TerminalInit>, overrides: Partial<H323StackInit> = {}) {
  const clock = realTimers();
  const network = overrides.network ?? udpNetwork();
  const stack = createH323Stack({
    clock,
    wallMs: wallNowMs,
    random: () => drawAt(SEED, RANDOM_STREAMS.h323Stack, draws++),
    network,
    host: HOST,
    product: 'test',
    timers: LONG_TIMERS,
    onCount() {},
    ...overrides,
  });
  const terminal = await stack.createTerminal({
    role: 'terminal',
    aliases: [{ kind: 'name', text: 'ann' }],
    displayName: 'Ann',
    procedures: FAST,
    listenPort: 0,
    ...init,
  });
  async function close(): Promise<void> {
    await stack.close();
    network.close();
    clock.close();
  }
  return { stack, terminal, close };
}

export function register(terminal: H323Terminal, gatekeeper: H323Address, auth: H323RegisterInit['auth'] = null) {
  return terminal.register({ gatekeeper, gatekeeperId: null, isDiscovering: true, timeToLiveS: 300, auth, dueMs: nowMs(), onEvent() {} });
}

export function watch(call: H323Call, events: readonly H323CallEvent[]) {
  const find = (kind: H323CallEvent['kind']) => events.find((event) => event.kind === kind);
  const channelNow = (kind: ChannelKind, direction: string) =>
    call.channels().find((each) => each.kind === kind && each.direction === direction);
  async function waitFor<Found>(description: string, lookup: () => Found | undefined): Promise<Found> {
    await until(description, () => (lookup() ?? find('failed') ?? find('ended')) !== undefined);
    const found = lookup();
    if (found === undefined) throw new Error(`expected ${description}, but got ${JSON.stringify(events)}`);
    return found;
  }
  return {
    call,
    channelNow,
    event: (kind: H323CallEvent['kind']) => waitFor(kind, () => find(kind)),
    response: (request: string) => waitFor(request, () => events.find((event) => event.kind === 'response' && event.request === request)),
    channel: (kind: ChannelKind, direction: 'send' | 'receive') => waitFor(`${kind} to ${direction}`, () => channelNow(kind, direction)),
  };
}

export type Watched = ReturnType<typeof watch>;

export function dial(terminal: H323Terminal, text: string, address: H323Address | null, media: H323LocalMedia): Watched {
  const events: H323CallEvent[] = [];
  const to = [{ kind: /^\d+$/.test(text) ? 'digits' : 'name', text } as const];
  return watch(terminal.call({ to, address, media, bitsPerSecond: 64_000, onEvent: (event) => events.push(event) }), events);
}
