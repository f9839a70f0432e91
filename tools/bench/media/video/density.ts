// The video rows of the benchmark `mixer-density`: SIP video calls through the lab's bridge, with video verified at the default
// sample and with only audio verified. The CPU time includes that of the worker's ffmpeg processes.

import { MARKED_CLIP } from '../../../../node/protocols/media/clip/options.ts';
import { VIDEO_METRIC } from '../../../../node/stats/metrics/meeting-video-metrics.ts';
import { amount, childCpuSecondsOf, publish } from '../../../bench-helpers.ts';
import { measureDeltas } from '../harness/deltas.ts';
import { type BenchHarness, HOST, root, sleep, withBenchHarness } from '../harness/harness.ts';
import { startLoadedWorker } from '../harness/loaded-worker.ts';
import { alternate, type Measurement } from '../harness/rounds.ts';

type Method = 'stamps' | 'marks';

const CALLS = 300;
const PER_MEETING = 2;
const RAMP_S = 4;
/** The decoders have used their advance and paid it back by then, so that they work at their lasting rate. */
const WARM_UP_S: Record<Method, number> = { stamps: 16, marks: 45 };
/** Covers a whole cycle of the picture checks, which both contenders run. */
const MEASURED_S = 35;
const SEEN_FRACTION_MIN = 0.95;

async function measure(harness: BenchHarness, method: Method, video: 'all' | false): Promise<Measurement> {
  const count = CALLS / PER_MEETING;
  const bridge = harness.start('peer', process.execPath, [`${root}tools/bench/media/video/bridge-main.ts`, count, PER_MEETING, method]);
  const port = await bridge.line();
  const media = { video: { file: method === 'marks' ? MARKED_CLIP : 'builtin', height: 180 } };
  const behavior = { server: `sip:${HOST}:${port}`, call: `sip:\${meeting.index}@${HOST}`, media };
  const load = { shape: [{ ramp: '100%', over: `${RAMP_S}s` }, { hold: '5m' }] };
  const members = { type: 'sip', perMeeting: PER_MEETING, load, behavior };
  const scenario = { name: 'bench', meetings: { count, verify: { video } }, groups: { members } };
  const worker = await startLoadedWorker(harness, { scenarioText: JSON.stringify(scenario), targets: [`${HOST}:*`] });
  await sleep((RAMP_S + WARM_UP_S[method]) * 1000);
  const earlierDecoderSeconds = childCpuSecondsOf(worker.pid);
  const earlierBridgeSeconds = bridge.cpuSeconds();
  const { cpuSeconds, elapsedMs, tally } = await measureDeltas(worker, MEASURED_S);
  const workerCores = (1000 * cpuSeconds) / elapsedMs;
  const decoderCores = (1000 * (childCpuSecondsOf(worker.pid) - earlierDecoderSeconds)) / elapsedMs;
  const bridgeCores = (1000 * (bridge.cpuSeconds() - earlierBridgeSeconds)) / elapsedMs;
  const { pass, total } = tally.rate(VIDEO_METRIC.seen);
  const use = `${CALLS} use ${workerCores.toFixed(3)} cores, ${decoderCores.toFixed(3)} for ffmpeg and ${bridgeCores.toFixed(2)} for the bridge`;
  const words = `${use}, and saw ${pass} of ${total} members`;
  if (video && pass <= SEEN_FRACTION_MIN * total) throw new Error(`this machine cannot run both the bridge and the calls: ${words}`);
  return { figure: CALLS / (workerCores + decoderCores), words };
}

export async function measureVideoDensity(method: Method, rounds: number): Promise<{ figure: number; baseline: number }> {
  const contenders = ([false, 'all'] as const).map((video) => ({
    name: video ? `video verified by ${method}` : 'only audio verified',
    run: () => withBenchHarness((harness) => measure(harness, method, video)),
  }));
  const [baseline, figure] = (await alternate(contenders, rounds, 'per core')) as [number, number];
  const title = `Video calls per core, verified by ${method} (${CALLS} ran)`;
  publish(title, amount(figure), `only audio verified: ${amount(baseline)}`, (figure / baseline).toFixed(2));
  return { figure, baseline };
}
