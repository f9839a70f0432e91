// Tests the streams of one call (node/protocols/calls/streams.ts) with a mock engine: which streams are opened, retargeted,
// enabled and closed as the negotiated media changes.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { CallExpectations } from '../../../../node/protocols/calls/call-expectations.ts';
import type { MediaGroup, MediaKindResources, MediaPorts } from '../../../../node/protocols/calls/media-group.ts';
import type { NegotiatedStream } from '../../../../node/protocols/calls/negotiated-stream.ts';
import { CallStreams } from '../../../../node/protocols/calls/streams.ts';
import type {
  MediaPause,
  MediaPort,
  MediaStream,
  MediaStreamInit,
  MediaTotals,
} from '../../../../node/protocols/media/engine/engine-types.ts';
import { createSessionAccount } from '../../../support/session-account.ts';

function createHarness(pause: MediaPause | null = null, whenMuted?: MediaGroup['whenMuted']) {
  const transcript: string[] = [];
  const startsMs: number[] = [];
  const totals = { packetsUsable: 3 } as MediaTotals;
  const inits: MediaStreamInit[] = [];
  const openStream = (init: MediaStreamInit): MediaStream => {
    const { remote, series, startAtMs } = init;
    inits.push(init);
    startsMs.push(startAtMs);
    const name = String(series);
    transcript.push(`${name} to ${remote.port}`);
    return {
      setSending: (isSending) => void transcript.push(`${name} ${isSending ? 'sends' : 'is silent'}`),
      setReceiving: (isReceiving) => void transcript.push(`${name} ${isReceiving ? 'hears' : 'is deaf'}`),
      setSilence: (mode) => void transcript.push(`${name} sends ${mode ?? 'speech'}`),
      setExpecting: () => {},
      retarget: ({ port }) => void transcript.push(`${name} moves to ${port}`),
      setReceiveFormat: ({ codec }, keys) => void transcript.push(`${name} takes ${codec}${keys === null ? '' : ` and keys as ${keys}`}`),
      sendKeyframe: () => void transcript.push(`${name} sends a keyframe`),
      sendDtmf: (digits) => digits.length * 100,
      sendBye: () => void transcript.push(`${name} says goodbye`),
      markLost: () => void transcript.push(`${name} is lost`),
      pause: () => pause,
      totals: () => totals,
      close() {
        transcript.push(`${name} closes`);
        return totals;
      },
    };
  };
  const kind = (name: string) => ({ codecs: [], scriptFor: () => null, series: name }) as unknown as MediaKindResources;
  const group = {
    engine: { openStream },
    nowMs: () => 60_000,
    host: '127.0.0.1',
    whenMuted,
    audio: kind('audio'),
    video: kind('video'),
    content: kind('content'),
    admitTarget(url: string) {
      if (!url.startsWith('127.')) throw new Error('not invited');
    },
  } as unknown as MediaGroup;
  const port = { describeDiscarded: () => null } as unknown as MediaPort;
  const ports: MediaPorts = { audio: port, video: port, content: port, close: () => {} };
  const streams = new CallStreams(group, ports, {
    rng: createRng(1),
    runStartMs: 0,
    expect: () => expect.unreachable(),
    fail: () => expect.unreachable(),
  });
  return { streams, startsMs, inits, takeTranscript: () => transcript.splice(0) };
}

const negotiated = (kind: NegotiatedStream['kind'], port: number, overrides: Partial<NegotiatedStream> = {}): NegotiatedStream => ({
  kind,
  isSending: true,
  isReceiving: true,
  codec: { name: 'PCMU', clockRateHz: 8000 },
  sendPayloadType: 0,
  receivePayloadTypes: [0],
  dtmfPayloadType: null,
  remote: { host: '127.0.0.1', port, rtcpPort: null, ssrc: null },
  ptimeMs: null,
  srtp: null,
  ...overrides,
});

it('open with the call, and move or close on renegotiation', () => {
  const { streams, takeTranscript } = createHarness();
  expect(streams.expectsPackets()).toBe(true);
  expect(streams.applyNegotiated([negotiated('audio', 1), negotiated('video', 2)])).toBeNull();
  expect(takeTranscript()).toEqual([]);
  streams.start(0, () => {});
  expect(takeTranscript()).toEqual(['audio to 1', 'video to 2', 'audio sends', 'audio hears', 'video sends', 'video hears']);
  // Only audio packets are counted.
  expect(streams.packetsReceived()).toBe(3);
  streams.applyNegotiated([negotiated('audio', 3, { isReceiving: false })]);
  expect(takeTranscript()).toEqual(['video closes', 'audio moves to 3', 'audio sends', 'audio is deaf']);
  expect(streams.expectsPackets()).toBe(false);
  streams.leave();
  streams.close();
  expect(takeTranscript()).toEqual(['audio says goodbye', 'audio closes']);
});

it('that do not send are retargeted and monitored only when the incoming direction is negotiated separately', () => {
  const { streams, takeTranscript } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(0, () => {});
  streams.applyNegotiated([negotiated('audio', 2, { isSending: false })]);
  streams.applyNegotiated([
    negotiated('audio', 3, { isSending: false, incoming: { codec: { name: 'PCMU', clockRateHz: 8000 }, scoredAs: 'PCMU' } }),
  ]);
  expect(takeTranscript().filter((line) => line.includes('moves'))).toEqual(['audio moves to 3']);
  expect(streams.expectsPackets()).toBe(true);
});

it('count early media toward the answer, and reopen when the codec changes', () => {
  const { streams, takeTranscript } = createHarness();
  const received: string[] = [];
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(5, () => received.push('early'));
  takeTranscript();
  streams.applyNegotiated([negotiated('audio', 1, { sendPayloadType: 8, codec: { name: 'PCMA', clockRateHz: 8000 } })]);
  streams.start(9, (atMs) => received.push(`answered ${atMs}`));
  expect(received).toEqual(['answered 9']);
  expect(takeTranscript()).toEqual(['audio closes', 'audio to 1', 'audio sends', 'audio hears']);
});

it('stop sending when muted or held, and stop receiving when held', () => {
  const { streams, takeTranscript } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(0, () => {});
  takeTranscript();
  streams.setMuted(true);
  expect([...takeTranscript(), streams.expectsPackets()]).toEqual(['audio is silent', 'audio hears', true]);
  streams.setHeld(true);
  expect([...takeTranscript(), streams.expectsPackets()]).toEqual(['audio is silent', 'audio is deaf', false]);
  streams.setMuted(false);
  streams.setHeld(false);
  expect(takeTranscript()).toEqual(['audio is silent', 'audio is deaf', 'audio sends', 'audio hears']);
});

it('send DTMF only if negotiated, and send media only to allowed targets', () => {
  const { streams, takeTranscript } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(0, () => {});
  expect(streams.sendDtmf('12')).toBeNull();
  streams.applyNegotiated([negotiated('audio', 1, { dtmfPayloadType: 101 })]);
  expect(streams.sendDtmf('12')).toBe(200);
  expect(takeTranscript()).toContain('audio takes PCMU and keys as 101');
  const elsewhere = { host: '10.0.0.1', port: 9, rtcpPort: null, ssrc: null };
  expect(streams.applyNegotiated([negotiated('audio', 9, { remote: elsewhere })])).toBe('not invited');
  // A stream that does not send needs no target check.
  expect(streams.applyNegotiated([negotiated('audio', 9, { remote: elsewhere, isSending: false, dtmfPayloadType: 101 })])).toBeNull();
  expect(takeTranscript()).toEqual(['audio is silent', 'audio hears']);
});

it.each([
  ['127.0.0.1', 200],
  ['10.0.0.1', null],
])('send DTMF to a send-only peer at %s only if it is an allowed target', (host, endMs) => {
  const { streams } = createHarness();
  const remote = { host, port: 9, rtcpPort: null, ssrc: null };
  streams.applyNegotiated([negotiated('audio', 9, { remote, isSending: false, dtmfPayloadType: 101 })]);
  streams.start(0, () => {});
  expect(streams.sendDtmf('12')).toBe(endMs);
});

it('expect no packets from a peer that holds the call, but monitor a send-only peer', () => {
  const { streams, takeTranscript } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(0, () => {});
  streams.applyNegotiated([negotiated('audio', 1, { isSending: false })]);
  expect(streams.expectsPackets()).toBe(false);
  takeTranscript();
  streams.applyNegotiated([negotiated('audio', 1)]);
  expect([...takeTranscript(), streams.expectsPackets()]).toEqual([
    'audio moves to 1',
    'audio is deaf',
    'audio sends',
    'audio hears',
    true,
  ]);
  const webcast = createHarness().streams;
  webcast.applyNegotiated([negotiated('audio', 1, { isSending: false })]);
  expect(webcast.expectsPackets()).toBe(true);
});

it('switch the incoming codec without interrupting sending, and never expect content packets', () => {
  const { streams, takeTranscript } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(0, () => {});
  takeTranscript();
  streams.applyNegotiated([negotiated('audio', 1, { incoming: { codec: { name: 'opus', clockRateHz: 48_000 }, scoredAs: 'opus' } })]);
  expect(takeTranscript()).toEqual(['audio moves to 1', 'audio takes opus', 'audio sends', 'audio hears']);
  streams.applyNegotiated([negotiated('content', 2)]);
  streams.sendKeyframe('content');
  expect([takeTranscript().at(-1), streams.expectsPackets(), streams.packetsReceived()]).toEqual(['content sends a keyframe', false, 0]);
});

it('added to a running call start at that time, not at the start of the call', () => {
  const { streams, startsMs } = createHarness();
  streams.applyNegotiated([negotiated('audio', 1)]);
  streams.start(5, () => {});
  streams.applyNegotiated([negotiated('audio', 1), negotiated('video', 2)]);
  expect(startsMs).toEqual([5, 60_000]);
});

it('report video that stops while the call continues, once', () => {
  const { streams, takeTranscript } = createHarness();
  const errors: string[] = [];
  streams.applyNegotiated([negotiated('audio', 1), negotiated('video', 2)]);
  streams.start(0, () => {});
  streams.expectDelivery(
    new CallExpectations(
      createSessionAccount(() => 0),
      5000,
    ),
    (cause) => errors.push(cause),
  );
  streams.setHeld(true);
  streams.checkVideo(10_000);
  streams.setHeld(false);
  streams.checkVideo(10_000);
  expect(errors).toEqual([]);
  takeTranscript();
  streams.checkVideo(10_000);
  streams.checkVideo(10_000);
  expect([errors, takeTranscript()]).toEqual([['media-lost'], ['video is lost', 'video is lost']]);
});

it.each([
  ['echo', false, []],
  ['peer', true, ['media-lost']],
] as const)('of a muted call whose pause is due to the %s are expected: %s', (pause, isExpected, causes) => {
  const { streams } = createHarness(pause);
  const errors: string[] = [];
  streams.applyNegotiated([negotiated('audio', 1), negotiated('video', 2)]);
  streams.start(0, () => {});
  const account = createSessionAccount(() => 0);
  streams.expectDelivery(new CallExpectations(account, 5000), (cause) => errors.push(cause));
  streams.setMuted(true);
  streams.checkVideo(10_000);
  expect([streams.expectsPackets(), errors]).toEqual([isExpected, causes]);
  streams.setMuted(false);
  expect(streams.expectsPackets()).toBe(true);
});

it('are not expected on hold, but between a dropped call and the next one', () => {
  let nowMs = 0;
  const account = createSessionAccount(() => nowMs);
  const expectations = new CallExpectations(account, 5000);
  const call = (holdMs: number): void => {
    const { streams, inits } = createHarness();
    streams.applyNegotiated([negotiated('audio', 1)]);
    expectations.endOutage();
    streams.expectDelivery(expectations, () => {});
    streams.start(nowMs, () => {});
    streams.applyNegotiated([negotiated('audio', 1, { isSending: false })]);
    nowMs += holdMs;
    inits[0]?.onUsable?.('in', null);
    streams.applyNegotiated([negotiated('audio', 1)]);
    nowMs += 5000;
    inits[0]?.onUsable?.('in', 1);
    streams.close();
  };
  call(60_000);
  nowMs += 3000;
  call(0);
  expectations.close();
  expect(account.end()).toEqual({ 'audio-in': { expectedMs: 13_000, deliveredMs: 10_000, outcomes: ['delivered'] } });
});

it.each([
  ['comfort-noise', { receivePayloadTypes: [0, 13] }, 'comfort-noise'],
  ['comfort-noise', { codec: { name: 'opus', clockRateHz: 48_000 } }, 'comfort-noise'],
  ['comfort-noise', {}, 'silence'],
  ['silence', { receivePayloadTypes: [0, 13] }, 'silence'],
] as const)('with whenMuted %s and %j, a mute sends %s and keeps the video', (whenMuted, audio, sent) => {
  const { streams, takeTranscript } = createHarness(null, whenMuted);
  streams.applyNegotiated([negotiated('audio', 4000, audio), negotiated('video', 4002)]);
  streams.start(0, () => {});
  takeTranscript();
  streams.setMuted(true);
  expect(takeTranscript()).toEqual(['audio sends', `audio sends ${sent}`, 'audio hears', 'video sends', 'video hears']);
  streams.setMuted(false);
  expect(takeTranscript()).toContain('audio sends speech');
});
