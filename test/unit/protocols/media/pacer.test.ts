// Tests the pacer on a virtual clock: due times do not drift over hours, lateness is reported accurately, short stalls
// are caught up and long ones skipped, and sequence numbers stay consistent across mute, DTMF and skips.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { compileScript, Pacer, SKIP_MS } from '../../../../node/protocols/media/pacer.ts';
import type { PacketScript } from '../../../../node/protocols/media/packet-script.ts';
import { profileScript, videoScript } from '../../../../node/protocols/media/sources.ts';

const audio = profileScript('audio-80k');
const SLOT_MS = 0.25;

interface Sent {
  readonly stream: number;
  readonly packet: number;
  readonly sequence: number;
  readonly timestamp: number;
  readonly lateMs: number;
  readonly atMs: number;
}

function createHarness(startMs: number) {
  const sent: Sent[] = [];
  const wokenStreams: number[] = [];
  let nowMs = startMs;
  let skipped = 0;
  const pacer = new Pacer<null>(startMs, {
    packet: (stream, _compiled, packet, sequence, timestamp, lateMs) =>
      void sent.push({ stream, packet, sequence, timestamp, lateMs, atMs: nowMs }),
    wake: (stream) => void wokenStreams.push(stream),
    skipped: (count) => {
      skipped += count;
    },
  });
  const advance = (toMs: number): number => {
    nowMs = toMs;
    return pacer.advance(toMs);
  };
  return {
    pacer,
    sent,
    woken: wokenStreams,
    advance,
    skipped: () => skipped,
    /** Advances in steps of one millisecond, as a worker does. */
    run(ms: number): void {
      const untilMs = nowMs + ms;
      while (nowMs < untilMs) advance(Math.min(untilMs, nowMs + 1));
    },
    open(script: PacketScript | null, changes: { stream?: number; group?: number; startMs?: number } = {}): void {
      const { stream = 0, ...rest } = changes;
      const compiled = script === null ? null : compileScript(script, null);
      pacer.open(stream, { compiled, group: 0, startMs, firstSequence: 65_530, firstTimestamp: -500, ...rest });
    },
  };
}

describe('due times', () => {
  it.each([
    ['audio in 20 ms packets', audio],
    ['video at 15 frames per second', profileScript('video-150k')],
    [
      'video with a fractional frame interval',
      videoScript({ codec: 'H264', bitsPerSecond: 60_000, framesPerSecond: 7, gop: 9, packetBytesMax: 900 }),
    ],
  ])('do not drift in four hours: %s', (_name, script) => {
    const startMs = 1_000_000.37;
    const hoursMs = 4 * 3_600_000;
    const rng = createRng(5);
    let count = 0;
    let nowMs = startMs;
    const pacer = new Pacer<null>(startMs, {
      packet(_stream, _compiled, packet, sequence, timestamp, lateMs) {
        const cycle = Math.floor(count / script.packets.length);
        const { dueMs, timestamp: ticks } = script.packets[packet]!;
        const isExpected =
          packet === count % script.packets.length &&
          sequence === (65_530 + count) % 65_536 &&
          timestamp === ((-500 + cycle * script.cycleTicks + ticks) | 0) &&
          Math.abs(nowMs - lateMs - (startMs + cycle * script.cycleMs + dueMs)) < 1e-6 &&
          lateMs >= 0 &&
          lateMs <= 1.5 + SLOT_MS;
        if (!isExpected) throw new Error(`packet ${count}: ${JSON.stringify({ packet, sequence, timestamp, lateMs, nowMs })}`);
        count += 1;
      },
      wake() {},
      skipped: (packets) => expect(packets).toBe(0),
    });
    pacer.open(0, { compiled: compileScript(script, null), group: 0, startMs, firstSequence: 65_530, firstTimestamp: -500 });
    // Like a worker, wake up at the time the pacer requested, plus up to 1.5 timer ticks.
    while (nowMs < startMs + hoursMs) nowMs = Math.max(nowMs, pacer.advance(nowMs)) + rng.float() * 1.5;
    const cycles = (nowMs - startMs) / script.cycleMs;
    expect(Math.abs(count - cycles * script.packets.length)).toBeLessThan(script.packets.length + 1);
  });

  it('are spread like the start times of the streams, without bursts', () => {
    const harness = createHarness(0);
    for (let stream = 0; stream < 200; stream++) harness.open(audio, { stream, startMs: stream / 10 });
    harness.run(10_000);
    const byTurn = new Map<number, number>();
    for (const { atMs } of harness.sent) byTurn.set(atMs, (byTurn.get(atMs) ?? 0) + 1);
    expect(harness.sent.length).toBeGreaterThan(200 * 499);
    expect(Math.max(...byTurn.values())).toBeLessThanOrEqual(13);
  });

  it('of one turn are dispatched group by group', () => {
    const harness = createHarness(0);
    for (let stream = 0; stream < 12; stream++) harness.open(audio, { stream, group: stream % 3 });
    harness.run(1);
    const groups = harness.sent.map(({ stream }) => stream % 3);
    expect(groups).toHaveLength(12);
    expect(groups.filter((group, at) => group !== groups[at - 1])).toHaveLength(3);
  });

  it('are Infinity when nothing is pending', () => {
    const harness = createHarness(0);
    harness.open(null);
    expect(harness.advance(5)).toBe(Number.POSITIVE_INFINITY);
    harness.open(audio, { stream: 1, startMs: 10 });
    expect(harness.advance(6)).toBe(10);
    harness.pacer.close(1);
    expect(harness.advance(50)).toBe(Number.POSITIVE_INFINITY);
    expect(harness.sent).toEqual([]);
  });
});

describe('a stall', () => {
  it('is caught up if it is short, and each packet reports its lateness', () => {
    const harness = createHarness(0);
    harness.open(audio);
    harness.advance(0.25);
    harness.advance(150);
    expect(harness.sent.map(({ lateMs }) => lateMs)).toEqual([0.25, 130, 110, 90, 70, 50, 30, 10]);
    expect(harness.skipped()).toBe(0);
  });

  it('skips and counts packets more than 200 ms late: sequence numbers continue and media time advances', () => {
    const harness = createHarness(0);
    harness.open(audio);
    harness.advance(1);
    harness.advance(10_010);
    expect(harness.sent.map(({ lateMs }) => lateMs)).toEqual([1, 190, 170, 150, 130, 110, 90, 70, 50, 30, 10]);
    expect(harness.sent.map(({ sequence }) => sequence)).toEqual([65_530, 65_531, 65_532, 65_533, 65_534, 65_535, 0, 1, 2, 3, 4]);
    expect(harness.sent[1]?.timestamp).toBe(-500 + (10_010 - 190) * 8);
    expect(harness.skipped()).toBe(500 - 10);
    expect(harness.sent.every(({ lateMs }) => lateMs <= SKIP_MS)).toBe(true);
    harness.run(100);
    expect(harness.skipped()).toBe(490);
    expect(harness.sent).toHaveLength(11 + 5);
  });
});

describe('a stream', () => {
  it('advances media time but not sequence numbers while muted or sending DTMF', () => {
    const harness = createHarness(0);
    harness.open(audio);
    harness.run(50);
    harness.pacer.setSending(0, false, 50);
    harness.run(200);
    expect(harness.sent).toHaveLength(3);
    harness.pacer.setSending(0, true, 250);
    harness.run(15);
    expect(harness.sent.at(-1)).toMatchObject({ sequence: 65_533, timestamp: -500 + 260 * 8 });
    harness.pacer.setQuiet(0, 320);
    expect(harness.pacer.takeSequence(0)).toBe(65_534);
    harness.run(60);
    expect(harness.sent.at(-1)).toMatchObject({ sequence: 65_535, timestamp: -500 + 320 * 8 });
  });

  it('is woken once at the requested time', () => {
    const harness = createHarness(0);
    harness.open(null);
    harness.pacer.wakeAt(0, Number.POSITIVE_INFINITY);
    harness.pacer.wakeAt(0, 30);
    harness.run(29);
    expect(harness.woken).toEqual([]);
    harness.run(100);
    expect(harness.woken).toEqual([0]);
  });

  it('may be closed by the preceding packet of another stream', () => {
    const sent: number[] = [];
    const pacer = new Pacer<null>(0, {
      packet(stream) {
        sent.push(stream);
        pacer.close(1 - stream);
      },
      wake() {},
      skipped() {},
    });
    for (const stream of [0, 1])
      pacer.open(stream, { compiled: compileScript(audio, null), group: 0, startMs: 0, firstSequence: 0, firstTimestamp: 0 });
    pacer.advance(1);
    pacer.advance(21);
    expect(new Set(sent).size).toBe(1);
    expect(sent).toHaveLength(2);
  });

  it.each([
    ['no packets', { packets: [] }],
    ['a zero-length cycle', { cycleMs: 0 }],
    ['due times that go backwards', { packets: [30, 10].map((dueMs) => ({ ...audio.packets[0]!, dueMs })), cycleMs: 40 }],
    ['due times beyond the cycle', { packets: [{ ...audio.packets[0]!, dueMs: 21 }] }],
  ])('cannot use a script with %s', (_name, changes) => {
    expect(() => compileScript({ ...audio, ...changes }, null)).toThrow(RangeError);
  });
});

it('a request makes the next frame the keyframe, at most every 300 ms, and sequence numbers and media time continue', () => {
  const { pacer, sent, advance } = createHarness(0);
  const compiled = compileScript(profileScript('video-150k'), null);
  pacer.open(0, { compiled, group: 0, startMs: 0, firstSequence: 0, firstTimestamp: 0 });
  for (let atMs = 0; atMs < 4600; atMs += 10) {
    advance(atMs);
    // The second request occurs during the keyframe that the first one requested.
    if (atMs === 2500 || atMs === 2540) pacer.requestKeyframe(0);
  }
  expect(sent.filter(({ packet }) => packet === 0).map(({ timestamp }) => timestamp / 6000)).toEqual([0, 30, 38, 43]);
  expect(sent.map(({ sequence }) => sequence)).toEqual([...sent.keys()]);
});
