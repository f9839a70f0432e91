// The comparisons of the `peers` benchmark. Most take their programs from the benchmark of the same name.

import type { Packages } from '../../../../node/app/doctor/install.ts';
import { type BenchHarness, canMakeRealTime, withBenchHarness } from '../../media/harness/harness.ts';
import { type Contender, interleave, UPPER_BOUND } from '../../media/harness/rounds.ts';
import * as mediaCalls from '../../media/media-calls.ts';
import * as mediaDensity from '../../media/media-density.ts';
import * as mediaReceive from '../../media/media-receive.ts';
import * as mediaSend from '../../media/media-send.ts';
import * as sipCalls from '../../media/sip-calls.ts';
import * as srtpCost from '../../media/srtp-cost.ts';
import * as webrtcDensity from '../../media/webrtc-density.ts';
import * as hlsDensity from '../../web/hls-density.ts';
import { earlierBuildRow, memoryRows, rateContenders, withHttpLab } from './http.ts';
import { HTTPS_WORK, type HttpsWork, httpsContenders, withHttpsLab } from './https.ts';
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
  readonly measure: (rounds: number, before?: string) => Promise<Row[]>;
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

export const COMPARISONS: Readonly<Record<string, Comparison>> = {
  https: overHttps('HTTP/1.1 requests over TLS per CPU-second', HTTPS_WORK.http1, 5),
  'https-h2': overHttps('HTTP/2 requests over TLS per CPU-second', HTTPS_WORK.http2, 3.5),
  'https-handshake': overHttps('Requests with a full TLS handshake per CPU-second', HTTPS_WORK.handshake, 1),
  'https-x25519': overHttps('Full TLS handshakes with only an X25519 key share', HTTPS_WORK.classicalHandshake, null),
  'sip-calls': { needs: ['sipp'], measure: inHarness('Calls per CPU-second of the SIP stack', sipCalls.contendersOf, { SIPp: 1 }) },
  'media-calls': { needs: ['sipp', 'cc'], measure: inHarness('Calls with audio per core', mediaCalls.contendersOf, { SIPp: 1.5 }) },
  'srtp-cost': { needs: ['sipp', 'cc'], measure: inHarness('SRTP calls per core', srtpCost.contendersOf, { 'our plain RTP': 0.8 }) },
  'media-send': {
    needs: ['cc'],
    measure: inHarness('RTP packets sent per CPU-second', mediaSend.contendersOf, { 'C with sendmmsg': 0.95, 'C with GSO': null }),
  },
  'media-send-own-ports': {
    needs: ['cc'],
    measure: inHarness('RTP packets sent, a port for each stream', mediaSend.ownPortContendersOf, { 'C with sendmmsg': 0.95 }),
  },
  'media-receive': {
    needs: ['cc'],
    measure: inHarness('RTP packets received per CPU-second', mediaReceive.contendersOf, {
      'C with recvmmsg': 0.6,
      'C with timestamps': null,
    }),
  },
  'webrtc-density': {
    needs: ['janus'],
    measure: (rounds) => compare('WebRTC participants per core', webrtcDensity.contendersOf(SECONDS), { 'node-datachannel': 4 }, rounds),
  },
  'hls-density': {
    needs: ['nginx'],
    measure: (rounds) =>
      hlsDensity.withContenders(SECONDS, (contenders) => compare('HLS viewers of 1 Mbit/s per core', contenders, { undici: 2 }, rounds)),
  },
  'http-pinned': {
    needs: ['nginx', 'k6', 'wrk'],
    measure: (rounds, before) =>
      withHttpLab(before, (lab) =>
        compare('HTTP requests per second on one core', rateContenders(lab, SECONDS), { k6: 6, wrk: 0.7 }, rounds),
      ),
  },
  'http-before': {
    needs: ['nginx'],
    measure: async (rounds, before) => (before === undefined ? [] : [await earlierBuildRow(before, SECONDS, rounds)]),
  },
  'http-memory': { needs: ['nginx', 'k6'], measure: (rounds, before) => withHttpLab(before, (lab) => memoryRows(lab, 0.5, rounds)) },
  'media-density': {
    needs: ['cc'],
    measure: (rounds) =>
      withBenchHarness(async (harness) => {
        const priorities = canMakeRealTime() ? [false, true] : [false];
        const contenders = priorities.map((isRealTime) => mediaDensity.contenderOf(harness, SECONDS, isRealTime));
        const [ours = [], realTime] = await interleave(contenders, rounds, '');
        const row = { work: 'Endpoints of 230 kbit/s each way that one core sustains', ours, peer: null, goal: mediaDensity.GOAL };
        return realTime === undefined ? [row] : [row, { work: 'The same with real-time priority', ours: realTime, peer: null, goal: null }];
      }),
  },
};
