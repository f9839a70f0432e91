// The references for latency: a probe of nginx, and a target that records its own delays. They use only Node's own networking.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:tls';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { quantile } from '../../../bench-helpers.ts';
import { HOST, sleep } from '../../media/harness/harness.ts';
import type { Target } from '../../swarm/regression/targets.ts';
import { plannedCountOf, type Workload } from '../../swarm/regression/workloads.ts';

export const FREEZE_MS = 2000;
const REQUESTS_PER_SLOW_RESPONSE = 50;
const PROBE_INTERVAL_MS = 5;
const PROBE_REQUEST = `GET /items.json HTTP/1.1\r\nHost: ${HOST}\r\nAccept-Encoding: gzip\r\n\r\n`;

interface Probe {
  /** Throws if a request of that period has no successful response. */
  readonly latenciesMsBetween: (fromWallMs: number, untilWallMs: number) => number[];
  readonly stop: () => Promise<void>;
}

/** The probe pipelines its requests, so that a stall of the target delays as many samples as fall into it. */
export async function startProbe(url: string): Promise<Probe> {
  const socket = connect({ host: HOST, port: Number(new URL(url).port), rejectUnauthorized: false }).setNoDelay();
  await once(socket, 'secureConnect');
  const requests: { readonly wallMs: number; readonly sentMs: number }[] = [];
  const receivedMs: number[] = [];
  // nginx sends each response as one TLS record, so its status line arrives together with its end.
  socket.on('data', (chunk: Buffer) => {
    const nowMs = monotonicNowMs();
    for (const _ of chunk.toString('latin1').matchAll(/HTTP\/1\.1 200 /g)) receivedMs.push(nowMs);
  });
  const timer = setInterval(() => {
    requests.push({ wallMs: wallNowMs(), sentMs: monotonicNowMs() });
    socket.write(PROBE_REQUEST);
  }, PROBE_INTERVAL_MS);
  // A lost connection is reported through its unanswered requests.
  socket.on('error', () => {});
  const closed = new Promise<unknown>((resolve) => socket.once('close', resolve));
  return {
    latenciesMsBetween: (fromWallMs, untilWallMs) =>
      requests.flatMap(({ wallMs, sentMs }, index) => {
        if (!(wallMs >= fromWallMs && wallMs <= untilWallMs)) return [];
        if (index >= receivedMs.length) throw new Error(`nginx answered only ${receivedMs.length} of ${requests.length} probe requests`);
        return [receivedMs[index]! - sentMs];
      }),
    async stop() {
      clearInterval(timer);
      socket.end();
      await closed;
    },
  };
}

/** Returns a quantile over all scheduled requests, if those that are due in a freeze wait for its end and the others take no time. */
export function freezeQuantileMs(workload: Workload, frozenMs: number, fraction: number): number {
  const slowerCount = (1 - fraction) * plannedCountOf(workload);
  const spacingMs = 1000 / (workload.endpoints * workload.countPerS);
  return Math.max(0, frozenMs - slowerCount * spacingMs);
}

export type Defect = 'slow' | 'freeze';

interface DefectiveTarget extends Target {
  readonly quantileMs: (fraction: number) => number;
}

export async function startDefectiveTarget(defect: Defect, workload: Workload): Promise<DefectiveTarget> {
  const freezeAtCount = Math.round(plannedCountOf(workload) / 3);
  const delaysMs: number[] = [];
  let count = 0;
  let freeze: Promise<void> | undefined;
  let frozenMs = Number.NaN;
  const server = createServer(async (_, response) => {
    const arrivedMs = monotonicNowMs();
    count++;
    if (defect === 'freeze' && count === freezeAtCount) {
      freeze = sleep(FREEZE_MS).then(() => {
        frozenMs = monotonicNowMs() - arrivedMs;
      });
    }
    // The delays vary, so that the p99 and the p99.9 differ. One that exceeded the interval of a user would also delay its next
    // request, and this record would miss that wait.
    if (defect === 'slow' && count % REQUESTS_PER_SLOW_RESPONSE === 0) await sleep(50 + (count % 41));
    await freeze;
    delaysMs.push(monotonicNowMs() - arrivedMs);
    response.end('hello');
  });
  await once(server.listen(0, HOST), 'listening');
  return {
    url: `http://${HOST}:${(server.address() as AddressInfo).port}/`,
    quantileMs: (fraction) => (defect === 'slow' ? quantile(delaysMs, fraction) : freezeQuantileMs(workload, frozenMs, fraction)),
    stop: () => once(server.close(), 'close'),
  };
}
