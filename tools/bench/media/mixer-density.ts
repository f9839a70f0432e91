// Measures what `meetings.verify` costs a generator: the calls per core of a real worker with and without it, in meetings
// of five who all talk through the test target's mixer. WebRTC participants are decoded at the default sample, and have no
// video, which would hide the cost. The sample has about ten listeners at least, so a larger run pays less for each participant.
// The rows `stamps` and `marks` compare SIP calls with 180p video in meetings of two, with video verified at the default sample and
// with only audio verified. They include the CPU time of ffmpeg, whose budget is per worker, so a full worker pays less for each call.

import { out } from '../../../node/adapters/terminal.ts';
import { MEETING_METRIC } from '../../../node/stats/metrics/meeting-metrics.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { type BenchHarness, describeCores, HOST, root, sleep, withBenchHarness } from './harness/harness.ts';
import { startLoadedWorker } from './harness/loaded-worker.ts';
import { alternate, type Measurement } from './harness/rounds.ts';
import { measureVideoDensity } from './video/density.ts';

export const about = 'calls per core in verified meetings, against the same calls unverified';
export const minutesMax = 35;

const PER_MEETING = 5;
const PACKETS_PER_S = 50;
const VIDEO_GOAL = 0.85;
const VIDEO_ROUNDS = 3;
const RAMP_S = 4;
/** Time for the members to learn of each other, and for V8 to compile the hot paths. */
const WARM_UP_S = 8;
/** With fewer packets or marks, the measured load would not be the stated one. */
const ARRIVED_FRACTION_MIN = 0.95;

interface TargetAddresses {
  readonly url: string;
  readonly wsUrl: string;
  readonly sipPort: number;
}

interface Case {
  readonly name: string;
  readonly type: string;
  /** The mixer must be able to serve this many on one core. */
  readonly calls: number;
  readonly goal: number;
  readonly packetsMetric: string;
  readonly behaviorAt: (addresses: TargetAddresses) => object;
}

const ROOM = `\${meeting.id}`;
const ANSWER = { when: { json: '$.type', equals: 'offer' }, captures: { offer: '$.sdp' }, json: { type: 'answer', sdp: `\${sdp.answer}` } };

const CASES: readonly Case[] = [
  {
    name: 'G.711 calls',
    type: 'sip',
    calls: 400,
    goal: 0.7,
    packetsMetric: 'sip_rtp_packets_received',
    behaviorAt: ({ sipPort }) => ({ server: `sip:${HOST}:${sipPort}`, call: `sip:${ROOM}@${HOST}` }),
  },
  {
    name: 'WebRTC participants',
    type: 'webrtc',
    calls: 100,
    goal: 0.85,
    packetsMetric: 'webrtc_packets_received',
    behaviorAt: ({ wsUrl }) => ({
      publish: { video: false },
      custom: { socket: { url: `${wsUrl}/sfu/${ROOM}?name=\${endpoint.id}` }, replies: [ANSWER] },
    }),
  },
];

async function measure(
  harness: BenchHarness,
  { type, calls, packetsMetric, behaviorAt }: Case,
  verify: boolean,
  seconds: number,
): Promise<Measurement> {
  const target = harness.start('peer', process.execPath, [`${root}node/main.ts`, 'target', '--port', 0, '--sip-media', 'mix']);
  const addresses = JSON.parse(await target.line()) as TargetAddresses;
  const behavior = behaviorAt(addresses);
  const provision = { url: `${addresses.url}/api/meetings`, json: { title: 'bench' }, expect: 201, captures: { id: '$.id' } };
  const load = { shape: [{ ramp: '100%', over: `${RAMP_S}s` }, { hold: '5m' }] };
  const scenario = {
    name: 'bench',
    meetings: { count: calls / PER_MEETING, provision, verify },
    groups: { members: { type, perMeeting: PER_MEETING, load, behavior } },
  };
  const worker = await startLoadedWorker(harness, { scenarioText: JSON.stringify(scenario), targets: [`${HOST}:*`] });
  await sleep((RAMP_S + WARM_UP_S) * 1000);
  const { cpuSeconds, elapsedMs, tally } = await measureDeltas(worker, seconds);
  const cores = (1000 * cpuSeconds) / elapsedMs;
  const arrivedFraction = tally.sum(packetsMetric) / (calls * PACKETS_PER_S * seconds);
  const heard = tally.rate(MEETING_METRIC.heard);
  const words = `${calls} use ${cores.toFixed(3)} cores, ${(100 * arrivedFraction).toFixed(1)} % of the packets and ${heard.pass} of ${heard.total} marks arrived`;
  if (arrivedFraction < ARRIVED_FRACTION_MIN || (verify && heard.pass <= ARRIVED_FRACTION_MIN * heard.total))
    throw new Error(`this machine cannot run both the mixer and this many calls: ${words}`);
  return { figure: calls / cores, words };
}

export async function bench({
  quick,
  rounds: videoRounds = VIDEO_ROUNDS,
  rows = quick ? 'audio' : 'audio,stamps,marks',
}: BenchOptions): Promise<BenchResult> {
  out(describeCores());
  const [rounds, seconds] = quick ? [1, 6] : [5, 10];
  const results: (BenchResult & { baseline: number })[] = [];
  for (const each of rows.includes('audio') ? CASES : []) {
    const { name, calls, goal } = each;
    const contenders = [false, true].map((verify) => ({
      name: `${verify ? 'verified' : 'unverified'} ${name}`,
      run: () => withBenchHarness((harness) => measure(harness, each, verify, seconds)),
    }));
    const [baseline, figure] = (await alternate(contenders, rounds, 'per core')) as [number, number];
    publish(`Verified ${name} per core (${calls} ran)`, amount(figure), `unverified: ${amount(baseline)}`, (figure / baseline).toFixed(2));
    results.push({ figure, unit: 'calls/core', baseline, reach: goal, reachIs: 'ratio', better: 'higher' });
  }
  for (const method of (['stamps', 'marks'] as const).filter((row) => rows.includes(row))) {
    const densities = await measureVideoDensity(method, videoRounds);
    results.push({ ...densities, unit: 'calls/core', reach: VIDEO_GOAL, reachIs: 'ratio', better: 'higher' });
  }
  const marginOf = ({ figure, baseline, reach }: (typeof results)[number]): number => figure / baseline / reach;
  return results.reduce((worst, result) => (marginOf(result) < marginOf(worst) ? result : worst));
}
