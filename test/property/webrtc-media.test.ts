// RTCP feedback survives a round trip. No untrusted SDP or packet can make a peer connection throw, send more than fits
// in a packet, or record an invalid value.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { parseRtcp } from '../../node/protocols/media/codec/rtcp.ts';
import { readFeedback, writeNacks, writeTransportFeedback } from '../../node/protocols/media/codec/rtcp-feedback.ts';
import { PUBLISH_PROFILES } from '../../node/protocols/webrtc/profiles.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';
import { createSimulatedLink } from '../support/webrtc/webrtc-simulated-link.ts';

const seed = seedOr(4585);
const iterations = scaledCases(10_000);
const ssrcs = { from: 1, about: 2 };

function parsedFeedback(bytes: Uint8Array): number[][] {
  const reported: number[][] = [];
  const record = (...numbers: number[]): void => void reported.push(numbers);
  const parsed = parseRtcp(bytes, 'reduced');
  for (const part of parsed.ok ? parsed.packets : [])
    if (part.type === 'unknown') readFeedback(part, { nack: record, keyframeRequest: record, rateLimit: record, arrival: record });
  return reported;
}

describe(`seed ${seed}`, () => {
  const rng = createRng(seed);

  it('feedback survives a round trip', () => {
    const out = new Uint8Array(1_400);
    for (let iteration = 0; iteration < 100; iteration++) {
      const first = 65_500 + rng.below(36);
      const timesMs = [
        ...Array.from({ length: rng.below(120) }, (_, index) => (rng.below(4) === 0 ? Number.NaN : 9_000 + index + rng.below(400) / 4)),
        9_500,
      ];
      const end = writeTransportFeedback(out, 0, ssrcs, { number: iteration, first, count: timesMs.length, timesMs });
      expect(parsedFeedback(out.subarray(0, end))).toEqual(timesMs.map((atMs, index) => [(first + index) & 0xffff, atMs]));
      const missing = timesMs.flatMap((atMs, index) => (Number.isNaN(atMs) ? [first + index] : []));
      expect(parsedFeedback(out.subarray(0, writeNacks(out, 0, ssrcs, missing)))).toEqual(
        missing.map((sequence) => [2, sequence & 0xffff]),
      );
    }
  });

  it('run-length chunks and one-bit vectors from other implementations are parsed', () => {
    const bytes = Buffer.from('8fcd0006 00000001 00000002 0007 0004 000001 00 2002 9000 04 08 0c 00'.replaceAll(' ', ''), 'hex');
    expect(parsedFeedback(bytes).flat()).toEqual([7, 65, 8, 67, 9, Number.NaN, 10, 70]);
  });

  it('mutated packets never produce invalid metric values', async () => {
    for (let round = 0; round < iterations / 2_000; round++) {
      const { publisher, viewer, sent, shape, play, connect, nowMs } = createSimulatedLink(PUBLISH_PROFILES['camera-360p']);
      await connect();
      shape.extraMs = () => (rng.below(20) === 0 ? Number.POSITIVE_INFINITY : 0);
      play(1_000);
      for (let iteration = 0; iteration < 2_000; iteration++) {
        const kind = iteration % 2 === 0 ? 'rtp' : 'rtcp';
        const packet = Buffer.from(sent[kind][rng.below(sent[kind].length)]!);
        for (let count = rng.below(4); count >= 0; count--) packet[rng.below(Math.min(40, packet.length))] = rng.below(256);
        for (const { events } of [publisher, viewer])
          events()[kind](packet, 0, rng.below(8) === 0 ? rng.below(packet.length) : packet.length, nowMs());
        play(5);
      }
      for (const { peer, values } of [publisher, viewer]) {
        peer.close();
        expect(
          [...values].filter(([, samples]) => samples.some((value) => !(value >= 0 && Number.isFinite(value)))).map(([key]) => key),
        ).toEqual([]);
      }
    }
  });

  it('mutated descriptions are either rejected with a cause or used', async () => {
    const replacements = ['', '0', '255', '99999999999', '-1', '__proto__', 'rtx', 'audio', '\r\nm=', 'x'.repeat(300), 'é'];
    for (let iteration = 0; iteration < iterations / 100; iteration++) {
      const { publisher, viewer, play, connect } = createSimulatedLink(PUBLISH_PROFILES['camera-720p-simulcast']);
      await connect((sdp) => sdp.replace(/\w+/g, (word) => (rng.below(80) === 0 ? replacements[rng.below(replacements.length)]! : word)));
      play(150);
      for (const { failures } of [publisher, viewer]) expect(failures.join()).toMatch(/^(sdp-[\w-]+)?$/);
    }
  });
});
