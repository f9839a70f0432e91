// Measures the endpoints per core that send a video file and receive its echo, with all statistics, against synthetic
// frames at the same bitrate and packet rate. The file is the built-in VP8 clip, repeated to half a minute so that its
// payloads do not fit the processor's nearest caches. The peer is echo.c on the other core, and there is no signaling.
// WebRTC participants are compared in the same way, and the result is that of the pair with the lower ratio.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS, type Profile, startEngineLoad } from './harness/engine-load.ts';
import { type BenchHarness, describeCores, HOST, sleep, withBenchHarness } from './harness/harness.ts';
import { alternate, type Contender } from './harness/rounds.ts';
import { PARTICIPANTS, webrtcContenders } from './webrtc/file-participants.ts';

export const about = 'endpoints per core that send a video file, against synthetic frames at the same rates';

const ENDPOINTS = 600;
const PORT = 21_000;
const PORTS = 4;
/** The streams start within one cycle of the synthetic video. */
const WARM_UP_MS = 4_000;

function contender(harness: BenchHarness, name: string, profile: Profile, seconds: number): Contender {
  return {
    name,
    async run() {
      const echo = harness.baseline('echo', 'peer', [HOST, PORT, PORTS]);
      await echo.line();
      const { program } = await startEngineLoad(harness, {
        endpoints: ENDPOINTS,
        profiles: [profile],
        isSending: true,
        isReceiving: true,
        remotePort: PORT,
        remotePorts: PORTS,
        localPorts: 1,
        localPort: null,
        remoteSsrc: null,
      });
      await sleep(WARM_UP_MS);
      const { cpuSeconds, elapsedMs, tally } = await measureDeltas(program, seconds);
      await program.stop('SIGKILL');
      await echo.stop();
      const rateOf = (metric: string): number => (tally.sum(metric) * 1000) / elapsedMs / ENDPOINTS;
      const packets = `${rateOf(METRICS.packetsSent).toFixed(1)} packets/s sent and ${rateOf(METRICS.packetsReceived).toFixed(1)} received`;
      const words = `each with ${((8 * rateOf(METRICS.bytesSent)) / 1000).toFixed(0)} kbit/s, ${packets}`;
      return { figure: (ENDPOINTS * elapsedMs) / 1000 / cpuSeconds, words };
    },
  };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 4] : [5, 6];
  out(`${ENDPOINTS} video streams to an echo; ${describeCores()}`);
  const streams = (await withBenchHarness((harness) => {
    const contenders = [contender(harness, 'file', 'file', seconds), contender(harness, 'synthetic', 'like-file', seconds)];
    return alternate(contenders, rounds, 'endpoints/core');
  })) as [number, number];
  out(`${PARTICIPANTS} WebRTC participants with audio and video at the Janus EchoTest`);
  const participants = (await alternate(webrtcContenders(seconds), rounds, 'endpoints/core')) as [number, number];
  const [figure, baseline] = streams[0] / streams[1] < participants[0] / participants[1] ? streams : participants;
  publish(`RTP endpoints per core with a video file (${ENDPOINTS} ran)`, amount(streams[0]), `Synthetic frames: ${amount(streams[1])}`);
  publish(
    `WebRTC participants per core with a file (${PARTICIPANTS} ran)`,
    amount(participants[0]),
    `Synthetic frames: ${amount(participants[1])}`,
  );
  return { figure, unit: 'endpoints/core', baseline, reach: 0.9, reachIs: 'ratio', better: 'higher' };
}
