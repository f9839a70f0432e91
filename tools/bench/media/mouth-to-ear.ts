// mouth-to-ear: compares the median of `meeting_delay` with a packet capture. Two G.711 callers on two nodes meet in
// Asterisk ConfBridge, whose jitter buffer is set to 0, 200 or 2,000 ms. They send random noise, which a mix of one speaker
// leaves unchanged. The capture therefore shows when each payload entered and left the bridge, without the speaker marks
// or the swarm's clock. It needs root and tshark.

import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readPcap } from '../../../node/protocols/media/codec/pcap.ts';
import { type CapturedDatagram, datagramOf } from '../../../node/protocols/media/codec/pcap-udp.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { MEETING_METRIC } from '../../../node/stats/metrics/meeting-metrics.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { startDaemon, whenReady } from '../../lab/daemon.ts';
import { CONFBRIDGE_MODES, CONFBRIDGE_RTP_PORTS, type ConfBridge, startConfBridge } from '../../lab/mixers/confbridge.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';

export const about = 'error of the reported mouth-to-ear delay through Asterisk ConfBridge, against a packet capture';

const MODE_BY_DELAY_MS = { 0: 'healthy', 200: 'late200', 2000: 'late2000' } as const;
type AddedDelayMs = keyof typeof MODE_BY_DELAY_MS;

const RTP_HEADER_BYTES = 12;
const PAYLOAD_BYTES = 160;
/** One minute of PCMU, so that no payload repeats during a run. */
const NOISE_BYTES = 60 * 8_000;

/** Keeps the sign and mantissa of each mu-law sample, and sets an exponent that gives about the level of speech. */
const createNoise = (): Uint8Array => randomBytes(NOISE_BYTES).map((byte) => (byte & 0x8f) | 0x40);

/** Returns the time between the two appearances of each payload that is part of `noise`. */
function capturedDelaysMs(datagrams: readonly CapturedDatagram[], noise: Buffer): number[] {
  const enteredAtMs = new Map<number, number>();
  const delaysMs: number[] = [];
  for (const { atMs, payload } of datagrams) {
    const offset = payload.length === RTP_HEADER_BYTES + PAYLOAD_BYTES ? noise.indexOf(payload.subarray(RTP_HEADER_BYTES)) : -1;
    if (offset < 0) continue;
    const enteredMs = enteredAtMs.get(offset);
    if (enteredMs === undefined) enteredAtMs.set(offset, atMs);
    else delaysMs.push(atMs - enteredMs);
  }
  return delaysMs;
}

async function runCaptured(harness: SwarmHarness, scenario: object): Promise<{ summary: Summary; datagrams: CapturedDatagram[] }> {
  const path = join(harness.folder, 'capture.pcap');
  const tshark = startDaemon('tshark', ['-q', '-i', 'lo', '-f', `udp portrange ${CONFBRIDGE_RTP_PORTS.join('-')}`, '-w', path]);
  await whenReady(tshark, () => tshark.output().includes('Capturing on'));
  const summary = await runOnTwoNodes(harness, scenario).finally(tshark.stop);
  const capture = readPcap(readFileSync(path));
  if (!capture.ok) throw new Error(`cannot read the capture: ${capture.failure.detail}`);
  return { summary, datagrams: capture.frames.map(datagramOf).filter((datagram) => datagram !== null) };
}

/** Publishes the row of one added delay, and returns the error in milliseconds. */
async function measure(harness: SwarmHarness, { sipPort }: ConfBridge, addedMs: AddedDelayMs, seconds: number): Promise<number> {
  const noises = [createNoise(), createNoise()];
  const call = `sip:${CONFBRIDGE_MODES[MODE_BY_DELAY_MS[addedMs]].prefix}${addedMs}@127.0.0.1`;
  const [first, second] = noises.map((noise, index) => {
    const file = `noise-${index}.ulaw`;
    writeFileSync(join(harness.folder, file), noise);
    const behavior = { server: `sip:127.0.0.1:${sipPort}`, call, media: { audio: { codec: 'PCMU', file } } };
    return { type: 'sip', perMeeting: 1, load: { shape: [{ step: '100%', for: `${seconds}s` }] }, behavior };
  });
  const scenario = { name: 'mouth-to-ear', meetings: { count: 1, verify: true }, groups: { first, second } };
  const { summary, datagrams } = await runCaptured(harness, scenario);
  if (summary.nodes.filter(({ started }) => (started ?? 0) > 0).length < 2) throw new Error('both callers ran on the same node');
  const reported = summary.categories.flatMap(({ metrics }) => metrics).find(({ metric }) => metric === MEETING_METRIC.delay)?.values;
  if (reported?.kind !== 'trend' || reported.p50 === null) throw new Error(`the run with ${addedMs} ms reported no delay`);
  const delaysMs = capturedDelaysMs(datagrams, Buffer.concat(noises));
  const capturedMs = quantile(delaysMs, 0.5);
  publish(
    `Median delay with a jitter buffer of ${amount(addedMs, 'ms')}`,
    `${amount(Math.round(reported.p50), 'ms')}, from ${reported.count} marks`,
    `capture: ${amount(Math.round(capturedMs), 'ms')}, from ${amount(delaysMs.length, 'packets')}`,
  );
  return Math.abs(reported.p50 - capturedMs);
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const addedDelaysMs: readonly AddedDelayMs[] = quick ? [200] : [0, 200, 2000];
  const bridge = await startConfBridge();
  const errorsMs: number[] = [];
  await withSwarmHarness(async (harness) => {
    for (const addedMs of addedDelaysMs) errorsMs.push(await measure(harness, bridge, addedMs, quick ? 12 : 30));
  }).finally(bridge.stop);
  return { figure: Math.max(...errorsMs), unit: 'ms', baseline: null, reach: 30, better: 'lower' };
}
