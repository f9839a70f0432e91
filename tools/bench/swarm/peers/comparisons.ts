// The comparisons of the `peers` benchmark, in the order of its table.

import type { Packages } from '../../../../node/app/doctor/install.ts';
import { type BenchHarness, withBenchHarness } from '../../media/harness/harness.ts';
import { type Contender, interleave, UPPER_BOUND } from '../../media/harness/rounds.ts';
import * as webrtcDensity from '../../media/webrtc-density.ts';
import * as hlsDensity from '../../web/hls-density.ts';
import { rateContenders, withHttpLab } from './http.ts';
import { HTTPS_WORK, type HttpsWork, httpsContenders, withHttpsLab } from './https.ts';
import { journeyRows, journeyUsersRows } from './journey.ts';
import * as mediaCalls from './media-calls.ts';
import * as sipCalls from './sip-calls.ts';
import type { Row } from './table.ts';

export const PACKAGES = {
  cc: { debianPackage: 'gcc libc6-dev' },
  h2load: { debianPackage: 'nghttp2-client' },
  janus: { debianPackage: 'janus' },
  k6: { condaPackage: 'k6' },
  nginx: { debianPackage: 'nginx-light' },
  sipp: { debianPackage: 'sip-tester' },
  wrk: { debianPackage: 'wrk' },
} satisfies Record<string, Packages>;

export interface Comparison {
  readonly needs: readonly (keyof typeof PACKAGES)[];
  readonly measure: (rounds: number) => Promise<Row[]>;
}

/** The measured time of each program in each round, after its warm-up. */
const SECONDS = 4;

/** The ratio to reach for each peer, by name. Null if the peer is only shown for comparison. */
type Goals = Record<string, number | null>;

/** The first contender is quilt-swarm, and the next ones are the peers in `goals`. The upper bound may follow. */
async function compare(work: string, contenders: readonly Contender[], goals: Goals, rounds: number): Promise<Row[]> {
  const [ours = [], ...peers] = await interleave(contenders, rounds, '');
  const bound = contenders.at(-1)?.name === UPPER_BOUND ? peers.at(-1) : undefined;
  return Object.entries(goals).map(([name, goal], index) => ({ work, ours, peer: { name, values: peers[index] ?? [] }, goal, bound }));
}

const inHarness = (work: string, contendersOf: (harness: BenchHarness, seconds: number) => Contender[], goals: Goals) => (rounds: number) =>
  withBenchHarness((harness) => compare(work, contendersOf(harness, SECONDS), goals, rounds));

function overHttps(title: string, work: HttpsWork, goal: number | null): Comparison {
  const program = work.protocol === 'HTTP/2.0' ? 'h2load' : 'wrk';
  return {
    needs: ['nginx', 'k6', program],
    measure: (rounds) => withHttpsLab((lab) => compare(title, httpsContenders(lab, work, SECONDS), { k6: goal, [program]: null }, rounds)),
  };
}

const withAudio = (title: string, load: mediaCalls.CallLoad): Comparison => ({
  needs: ['sipp', 'cc'],
  measure: inHarness(title, (harness, seconds) => mediaCalls.contendersOf(harness, load, seconds), { SIPp: 1.2 }),
});

export const COMPARISONS: Readonly<Record<string, Comparison>> = {
  journey: { needs: ['nginx', 'k6'], measure: journeyRows },
  'journey-users': { needs: ['nginx'], measure: journeyUsersRows },
  https: overHttps('HTTP/1.1 requests over TLS per CPU-second', HTTPS_WORK.http1, 5),
  'https-h2': overHttps('HTTP/2 requests over TLS per CPU-second', HTTPS_WORK.http2, 3.5),
  'https-handshake': overHttps('Requests with a full TLS handshake per CPU-second', HTTPS_WORK.handshake, 1),
  'http-pinned': {
    needs: ['nginx', 'k6', 'wrk'],
    measure: (rounds) =>
      withHttpLab((lab) => compare('HTTP requests per second on one core', rateContenders(lab, SECONDS), { k6: 6, wrk: 0.7 }, rounds)),
  },
  'hls-density': {
    needs: ['nginx'],
    measure: (rounds) =>
      hlsDensity.withContenders(SECONDS, (contenders) => compare('HLS viewers of 1 Mbit/s per core', contenders, { undici: 1.6 }, rounds)),
  },
  'webrtc-density': {
    needs: ['janus'],
    measure: (rounds) => compare('WebRTC participants per core', webrtcDensity.contendersOf(SECONDS), { 'node-datachannel': 3 }, rounds),
  },
  'media-calls': withAudio('SIP calls with audio per core', { calls: 1_000, warmUpMs: 1_500 }),
  'media-calls-busy': withAudio('SIP calls with audio per core, at 2,500 calls', { calls: 2_500, warmUpMs: 20_000 }),
  'sip-calls': { needs: ['sipp'], measure: inHarness('SIP calls without media per CPU-second', sipCalls.contendersOf, { SIPp: 1 }) },
};
