// Connects two peer connections over a simulated link whose delay, rate and loss the test controls. Uses a manual
// clock, and no sockets or encryption.

import { createRng } from '../../../node/base/rng.ts';
import { SendStamps } from '../../../node/protocols/media/send-stamp.ts';
import { TrackExpectations } from '../../../node/protocols/webrtc/expectations.ts';
import type { LinkListener, WebrtcLink, WebrtcLinks } from '../../../node/protocols/webrtc/link/types.ts';
import { PeerConnection } from '../../../node/protocols/webrtc/peer.ts';
import { PUBLISH_PROFILES } from '../../../node/protocols/webrtc/profiles.ts';
import { PeerScheduler } from '../../../node/protocols/webrtc/scheduler.ts';
import { createPeerSeries } from '../../../node/protocols/webrtc/series.ts';
import type { PairQuality, PeerInit, PublishProfile } from '../../../node/protocols/webrtc/types.ts';
import type { StreamPolicies } from '../../../node/stats/delivery-account.ts';
import type { Recorder, Tags } from '../../../node/stats/stats-types.ts';
import { ManualClock } from '../manual-clock.ts';
import { createSessionAccount } from '../session-account.ts';

const STEP_MS = 5;
const DELAY_MS = 20;
const QUEUE_MS_MAX = 300;

function createMetricLog() {
  const values = new Map<string, number[]>();
  const valuesOf = (metric: string, tags: Tags = {}): number[] => {
    const key = [metric.replace('webrtc_', ''), ...Object.values(tags)].join(' ');
    if (!values.has(key)) values.set(key, []);
    return values.get(key) as number[];
  };
  const sum = (key: string): number => valuesOf(key).reduce((all, value) => all + value, 0);
  const recorder: Recorder = {
    trend: (metric, tags) => ({ record: (value) => void valuesOf(metric, tags).push(value) }),
    counter: (metric, tags) => ({ add: (value) => void valuesOf(metric, tags).push(value) }),
    rate: (metric, tags) => ({ add: (pass, count = 1) => void valuesOf(pass ? metric : `not ${metric}`, tags).push(count) }),
    gauge: () => ({ set() {}, add() {} }),
  };
  return { recorder, values, of: valuesOf, sum, share: (key: string) => sum(key) / (sum(key) + sum(`not ${key}`)) };
}

export function createSimulatedLink(
  sends: PublishProfile,
  expectsReports?: boolean,
  seed = 0,
  policies: StreamPolicies = {},
  overrides: Partial<Pick<PeerInit, 'voice' | 'listener' | 'receives'>> = {},
) {
  let nowMs = 1_000_000;
  const clock = { ...new ManualClock(0), nowMs: () => nowMs };
  let receiveDelayMs = Number.NaN;
  const setReceiveDelay = (delayMs: number): void => {
    receiveDelayMs = delayMs;
  };
  const schedule = new PeerScheduler(nowMs, { wake() {}, setReceiveDelay });
  const out = new Uint8Array(1_400);
  let inFlight: { readonly atMs: number; readonly arrive: () => void }[] = [];
  let freeMs = 0;
  /** Applies to RTP from the publisher. An `extraMs` of Infinity drops the packet. */
  const shape = { rateBps: Number.POSITIVE_INFINITY, extraMs: (_packet: Buffer): number => 0, drops: 0, canFork: false };
  /** Decides which RTCP packets of either side are dropped. */
  const control = { isDropped: (_packet: Buffer): boolean => false };
  const sent = { rtp: [] as Buffer[], rtcp: [] as Buffer[] };

  function transmit(kind: 'rtp' | 'rtcp', length: number, to: LinkListener | undefined): void {
    if (length > out.length) throw new RangeError(`${length} bytes of ${kind}`);
    const packet = Buffer.from(out.subarray(0, length));
    sent[kind].push(packet);
    if (kind === 'rtcp' && control.isDropped(packet)) return;
    let atMs = nowMs + DELAY_MS;
    if (kind === 'rtp') {
      if (freeMs - nowMs > QUEUE_MS_MAX) return;
      freeMs = Math.max(freeMs, nowMs) + (length * 8_000) / shape.rateBps;
      atMs = freeMs + DELAY_MS + shape.extraMs(packet);
    }
    if (Number.isFinite(atMs)) inFlight.push({ atMs, arrive: () => to?.[kind](packet, 0, length, atMs) });
  }

  function createSide(name: string, profile: PublishProfile, other: () => readonly LinkListener[]) {
    const metricLog = createMetricLog();
    const series = createPeerSeries(metricLog.recorder);
    const account = createSessionAccount(clock.nowMs, policies);
    const reported = {
      troubles: [] as string[],
      failures: [] as string[],
      /** The side and text of each trouble and failure. */
      details: [] as string[],
      pairs: [] as PairQuality[],
      candidates: [] as (string | null)[],
    };
    /** Those of the first link and of its forks, each of which leads to the other side's link at the same position. */
    const listeners: LinkListener[] = [];
    const payloadTypesByLink: Set<number>[] = [];
    function createLink({ offered, listener }: Parameters<WebrtcLink['fork']>[0]): WebrtcLink {
      const position = listeners.push(listener) - 1;
      const payloadTypes = new Set<number>();
      payloadTypesByLink.push(payloadTypes);
      const fingerprints = [{ algorithm: 'sha-256', value: 'AA:BB' }];
      return {
        local: { ufrag: name, password: name, fingerprints, setup: offered === null ? 'actpass' : 'active', isLite: false },
        pendingFailure: null,
        roundTripMs: 2 * DELAY_MS,
        setRemote() {},
        addCandidate: (line) => void reported.candidates.push(line),
        restart() {},
        fork: (init) => (shape.canFork ? createLink(init) : null),
        sendRtp(length) {
          payloadTypes.add((out[1] as number) & 0x7f);
          transmit('rtp', length, other()[position]);
        },
        sendRtcp: (length) => transmit('rtcp', length, other()[position]),
        drops: () => shape.drops,
        close() {},
      };
    }
    const links: WebrtcLinks = {
      out,
      fallback: null,
      close() {},
      async open(init): Promise<WebrtcLink> {
        queueMicrotask(() => init.listener.candidate(null));
        return createLink(init);
      },
    };
    const count = profile === PUBLISH_PROFILES.viewer ? 1 : 0;
    const peer = new PeerConnection(
      {
        name,
        rng: createRng(name.length + seed),
        dueMs: nowMs,
        sends: profile,
        receives: { audio: count, video: count },
        toward: '127.0.0.1',
        iceServers: [],
        isRelayOnly: false,
        ports: 'own',
        channels: null,
        timeoutMs: 4_000,
        expectations: new TrackExpectations({ ...account, streamPolicy: (stream) => policies[stream] }),
        expectsReports,
        stamps: new SendStamps('run', 0),
        ...overrides,
        onConnected() {},
        onProblem: (cause, detail, side = 'target') => {
          reported.troubles.push(cause);
          reported.details.push(`${side}: ${detail}`);
        },
        onFailed: ({ cause, detail, side }) => {
          reported.failures.push(cause);
          reported.details.push(`${side}: ${detail}`);
        },
      },
      { clock, links, schedule, seriesOf: () => series, admitTarget() {}, onPair: (pair) => reported.pairs.push(pair), onClosed() {} },
    );
    /** Receives the events of the link, once a description has opened it. */
    const events = (): LinkListener => listeners[0] as LinkListener;
    return { peer, events, listeners, payloadTypesByLink, series, account, ...metricLog, ...reported };
  }

  const publisher = createSide('publisher', sends, (): LinkListener[] => viewer.listeners);
  const viewer = createSide('viewer', PUBLISH_PROFILES.viewer, (): LinkListener[] => publisher.listeners);
  return {
    publisher,
    viewer,
    shape,
    control,
    sent,
    schedule,
    nowMs: clock.nowMs,
    receiveDelayMs: () => receiveDelayMs,
    /** The viewer makes the offer, as in WHEP. `edit` can modify both descriptions in transit. */
    async connect(edit: (sdp: string) => string = (sdp) => sdp, transport?: 'tcp'): Promise<void> {
      viewer.peer.applyAnswer(edit((await publisher.peer.answer(edit((await viewer.peer.offer()) ?? ''))) ?? ''));
      if (transport !== undefined)
        publisher.events().reached(nowMs, 'host', transport, { role: 'media', transport, local: '', remote: '' });
      // A side that has rejected a description has no link.
      for (const listener of [...viewer.listeners, ...publisher.listeners]) listener.secured(nowMs);
    },
    /** Advances time. A long step simulates a stalled generator. */
    play(forMs: number, stepMs = STEP_MS): void {
      for (const untilMs = nowMs + forMs; nowMs < untilMs;) {
        nowMs += stepMs;
        schedule.advance(nowMs);
        const due = inFlight.filter(({ atMs }) => atMs <= nowMs);
        inFlight = inFlight.filter(({ atMs }) => atMs > nowMs);
        for (const { arrive } of due) arrive();
      }
      for (const { series } of [viewer, publisher]) series.flush();
    },
  };
}
