// The HTTPS comparisons of the `peers` benchmark, in requests per CPU-second of whole programs. quilt-swarm and k6 verify
// the certificate and its host name, which wrk and h2load cannot.

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { withBenchHarness } from '../../media/harness/harness.ts';
import type { Contender } from '../../media/harness/rounds.ts';
import { CONNECTIONS, type Generator, type HttpLab, type Load, measureRate, startK6, startProgram, startQuilt } from './http.ts';
import { type HttpsServer, startHttpsServer } from './https-server.ts';

/** V8 needs some thousand handshakes to compile their code. The other programs are compiled in advance. */
export const WARM_UP_MS = { ours: 6_000, peers: 1_500 } as const;

export interface HttpsWork {
  readonly protocol: 'HTTP/1.1' | 'HTTP/2.0';
  readonly keepAlive: boolean;
}

export const HTTPS_WORK = {
  http1: { protocol: 'HTTP/1.1', keepAlive: true },
  http2: { protocol: 'HTTP/2.0', keepAlive: true },
  handshake: { protocol: 'HTTP/1.1', keepAlive: false },
} as const satisfies Record<string, HttpsWork>;

export type HttpsLab = HttpLab & HttpsServer;

export const withHttpsLab = <T>(work: (lab: HttpsLab) => Promise<T>): Promise<T> =>
  withSwarmHarness((swarm) =>
    withBenchHarness(async (harness) => {
      const server = await startHttpsServer(harness);
      copyFileSync(server.caFile, join(swarm.folder, 'ca.pem'));
      return work({ ...server, swarm, harness, url: server.urls.plain });
    }),
  );

export const httpsLoadOf = ({ protocol, keepAlive }: HttpsWork): Load => ({
  users: CONNECTIONS,
  thinkS: 0,
  behavior: { keepAlive, http2: protocol === 'HTTP/2.0', tls: { ca: './ca.pem', resumption: false } },
  k6Options: { noConnectionReuse: !keepAlive },
});

export function httpsContenders(server: HttpsLab, work: HttpsWork, seconds: number): Contender[] {
  const { protocol, keepAlive } = work;
  const lab = { ...server, url: server.urls[protocol] };
  const load = httpsLoadOf(work);
  const contenderOf = (name: string, warmUpMs: number, start: () => Generator): Contender => ({
    name,
    async run() {
      const { generator, requestsPerS, cores } = await measureRate(lab, start, warmUpMs, seconds);
      await generator.stop();
      const handshakes = lab.takeHandshakes(protocol);
      const isAsIntended = keepAlive ? handshakes <= 2 * CONNECTIONS : handshakes >= requestsPerS * seconds;
      if (!isAsIntended) throw new Error(`${name} made ${handshakes} handshakes at ${Math.round(requestsPerS)} requests per second`);
      return { figure: requestsPerS / cores, words: `${cores.toFixed(2)} core, ${handshakes} full handshakes` };
    },
  });
  const [program, ...flags] =
    protocol === 'HTTP/2.0' ? ['h2load', '-m1', '-D300'] : ['wrk', '-t1', '-d5m', ...(keepAlive ? [] : ['-H', 'Connection: close'])];
  // A host's configuration could make these programs send another key share first, which would cost them a retry.
  const command = ['OPENSSL_CONF=/dev/null', program, ...flags, `-c${CONNECTIONS}`, lab.url];
  return [
    contenderOf('quilt-swarm', WARM_UP_MS.ours, () => startQuilt(lab, load)),
    contenderOf('k6', WARM_UP_MS.peers, () => startK6(lab, load, [`SSL_CERT_FILE=${lab.caFile}`])),
    contenderOf(program, WARM_UP_MS.peers, () => startProgram(lab, 'env', command)),
  ];
}
