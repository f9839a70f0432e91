// Benchmark `hls-density`: the number of viewers that one core of the generator sustains, with all metrics on. The
// stream is live, at 1 Mbit/s in two-second segments, from nginx on another core. The baseline makes the same requests
// with undici, and a third program makes only their system calls. Only the CPU time of the generator's process is
// counted.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureCounter, measureDeltas } from '../media/harness/deltas.ts';
import { type BenchHarness, describeCores, HOST, root, sleep, withBenchHarness } from '../media/harness/harness.ts';
import { startLoadedWorker } from '../media/harness/loaded-worker.ts';
import { alternate, type Contender, type Measurement, UPPER_BOUND } from '../media/harness/rounds.ts';
import { type LiveStream, SEGMENT_S, startLiveStream } from './hls-density/stream.ts';

export const about = 'viewers of a 1 Mbit/s stream per core, compared with reading the bodies with undici';

const BPS = 1_000_000;
/** undici cannot run many more on one core, nor can nginx serve many more over TLS. */
const VIEWERS = 1_000;
const RAMP_S = 6;
/**
 * At 1,000 requests per second, V8 needs this long to compile the hot paths. That work does not grow with the viewers, so it
 * must not be extrapolated to a full core.
 */
const SETTLE_MS = 20_000;
/** With fewer of the due segments, the measured load would not be the stated one. */
const SEGMENTS_FRACTION_MIN = 0.9;

function perCore(cores: number, segmentsPerS: number, note = ''): Measurement {
  const fraction = segmentsPerS / (VIEWERS / SEGMENT_S);
  const words = `${VIEWERS} viewers at ${cores.toFixed(3)} core, ${(100 * fraction).toFixed(0)} % of the segments${note}`;
  if (fraction < SEGMENTS_FRACTION_MIN) throw new Error(`the viewers fell behind: ${words}`);
  return { figure: VIEWERS / cores, words };
}

const players = (harness: BenchHarness, seconds: number, origin: string, http2 = false): Contender => ({
  name: `quilt hls, ${new URL(origin).protocol}${http2 ? ' HTTP/2' : ''}`,
  async run() {
    const load = { endpoints: VIEWERS, shape: [{ ramp: '100%', over: `${RAMP_S}s` }, { hold: '10m' }] };
    const behavior = { url: `${origin}/live.m3u8`, insecureTls: true, http2 };
    const scenarioText = JSON.stringify({ name: 'hls', groups: { viewers: { type: 'hls', load, behavior } } });
    const worker = await startLoadedWorker(harness, { scenarioText, targets: [new URL(origin).host] });
    await sleep(RAMP_S * 1000 + SETTLE_MS);
    const { cpuSeconds, elapsedMs, tally } = await measureDeltas(worker, seconds);
    await worker.stop('SIGKILL');
    const { pass, total } = tally.rate('hls_stalled');
    const note = `, playback stalled ${((100 * pass) / total).toFixed(2)} % of the time`;
    return perCore((1000 * cpuSeconds) / elapsedMs, (1000 * tally.count('hls_load_share')) / elapsedMs, note);
  },
});

const SCRIPTS = { undici: 'bodies.ts', [UPPER_BOUND]: 'io-only.ts' };

const client = (name: keyof typeof SCRIPTS, harness: BenchHarness, seconds: number, origin: string): Contender => ({
  name,
  async run() {
    const program = harness.start('generator', process.execPath, [
      `${root}tools/bench/web/hls-density/${SCRIPTS[name]}`,
      VIEWERS,
      origin,
      SEGMENT_S * 1000,
      (BPS * SEGMENT_S) / 8,
    ]);
    await sleep(RAMP_S * 1000 + SETTLE_MS);
    const { countPerS, cores } = await measureCounter(program, seconds);
    await program.stop('SIGKILL');
    return perCore(cores, countPerS);
  },
});

export async function withContenders<T>(
  seconds: number,
  work: (contenders: Contender[], harness: BenchHarness, stream: LiveStream) => Promise<T>,
): Promise<T> {
  const stream = await startLiveStream(BPS);
  const origin = `http://${HOST}:${stream.httpPort}`;
  try {
    return await withBenchHarness((harness) =>
      work(
        [players(harness, seconds, origin), client('undici', harness, seconds, origin), client(UPPER_BOUND, harness, seconds, origin)],
        harness,
        stream,
      ),
    );
  } finally {
    await stream.close();
  }
}

export function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 4] : [3, 10];
  out(describeCores());
  return withContenders(seconds, async (contenders, harness, { httpsPort }) => {
    const secure = quick ? [] : [false, true].map((http2) => players(harness, seconds, `https://${HOST}:${httpsPort}`, http2));
    const medians = await alternate([...contenders, ...secure], rounds, 'viewers/core');
    const [figure, baseline] = medians as [number, number];
    for (const [index, median] of medians.slice(contenders.length).entries())
      publish(`Viewers of a 1 Mbit/s stream per core, over ${index === 0 ? 'HTTPS' : 'HTTP/2'}`, amount(median));
    return { figure, unit: 'viewers/core', baseline, reach: 1.6, reachIs: 'ratio', better: 'higher' };
  });
}
