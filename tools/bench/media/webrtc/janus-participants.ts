// Runs `webrtc` participants in a real worker process, with a fresh Janus on the other cores.

import type { JanusSettings } from '../../../lab/janus/configuration.ts';
import { type Janus, missingForJanus, startJanus } from '../../../lab/janus/janus.ts';
import { type BenchHarness, type BenchProcess, pinProcess, withBenchHarness } from '../harness/harness.ts';
import { startLoadedWorker } from '../harness/loaded-worker.ts';

/** Per second, 50 packets of 80 bytes and 20 packets of 1,000 bytes. */
export const STEADY = { audio: { dtx: false }, video: { rate: '160kbit', frameRate: 20, adaptive: false } };

export async function withJanus<T>(work: (harness: BenchHarness, janus: Janus) => Promise<T>, settings?: JanusSettings): Promise<T> {
  const missing = missingForJanus();
  if (missing !== '') throw new Error(missing);
  const janus = await startJanus(settings);
  try {
    pinProcess('peer', janus.pid);
    return await withBenchHarness((harness) => work(harness, janus));
  } finally {
    await janus.stop();
  }
}

/** The load starts after two seconds, so that a measurement can begin before it. */
export const groupOf = (endpoints: number, rampS: number, behavior: object): object => ({
  type: 'webrtc',
  load: { endpoints, shape: [{ step: '0%', for: '2s' }, { ramp: '100%', over: `${rampS}s` }, { hold: '5m' }] },
  behavior,
});

export const startParticipants = (
  harness: BenchHarness,
  { host }: Janus,
  groups: object,
  nodeFlags: readonly string[] = [],
): Promise<BenchProcess> =>
  startLoadedWorker(harness, { scenarioText: JSON.stringify({ name: 'bench', groups }), targets: [`${host}:*`], nodeFlags });
