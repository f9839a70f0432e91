// Compares the CPU time that `plan` estimates for HTTPS with that of a whole run: for the three HTTPS rows of `peers`, and
// for arriving users that each open a connection. The result is the largest deviation. Plain HTTP is shown for comparison.
// `ws-memory` checks the estimate for the memory of listeners.

import type { Plan } from '../../../node/plan/plan-types.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { CONNECTIONS, httpGroupOf, type Load, measureRate, startScenario, writeScenario } from './peers/http.ts';
import { HTTPS_WORK, type HttpsLab, type HttpsWork, httpsLoadOf, WARM_UP_MS, withHttpsLab } from './peers/https.ts';

export const about = 'the CPU time that `plan` estimates for HTTPS, against measurements';

const DEVIATION_PERCENT_MAX = 25;
const SECONDS = 4;
/** The rate of each scenario that is planned. `plan` cannot know the rate of users without think times. */
const REQUESTS_PER_S = 1000;
const ARRIVALS_PER_S = 500;

interface Case {
  readonly title: string;
  readonly url: string;
  readonly measured: object;
  readonly planned: object;
  readonly plannedPerS: number;
}

function casesOf({ urls }: HttpsLab): Case[] {
  const closedCase = (title: string, url: string, load: Load): Case => {
    const planned = httpGroupOf(url, { ...load, thinkS: load.users / REQUESTS_PER_S });
    return { title, url, measured: httpGroupOf(url, load), planned, plannedPerS: REQUESTS_PER_S };
  };
  const secureCase = (title: string, work: HttpsWork): Case => closedCase(title, urls[work.protocol], httpsLoadOf(work));
  const url = urls['HTTP/1.1'];
  const arrivals = {
    type: 'http',
    load: { rate: ARRIVALS_PER_S, shape: [{ step: '100%', for: '1m' }] },
    stay: '1s',
    behavior: { ...httpsLoadOf(HTTPS_WORK.http1).behavior, repeat: 1, requests: [{ url }] },
  };
  return [
    secureCase('a request with a full handshake', HTTPS_WORK.handshake),
    secureCase('an HTTP/1.1 request over TLS', HTTPS_WORK.http1),
    secureCase('an HTTP/2 request over TLS', HTTPS_WORK.http2),
    { title: 'an arriving user with one HTTPS request', url, measured: arrivals, planned: arrivals, plannedPerS: ARRIVALS_PER_S },
    closedCase('a plain HTTP request', urls.plain, { users: CONNECTIONS, thinkS: 0 }),
  ];
}

async function plannedCpuUs(lab: HttpsLab, { url, planned, plannedPerS }: Case): Promise<number> {
  const command = lab.swarm.start(['plan', writeScenario({ ...lab, url }, planned), '--json']);
  await command.ended;
  const json = /^\{.*/m.exec(command.text())?.[0];
  if (json === undefined) throw new Error(`plan failed:\n${command.text()}`);
  const { plan }: { plan: Plan } = JSON.parse(json);
  return (1000 * sum(plan.shards.map(({ costMillicores }) => costMillicores))) / plannedPerS;
}

async function measuredCpuUs(lab: HttpsLab, { url, measured }: Case): Promise<number> {
  const file = writeScenario({ ...lab, url }, measured);
  const { generator, requestsPerS, cores } = await measureRate(lab, () => startScenario(lab, file), WARM_UP_MS.ours, SECONDS);
  await generator.stop();
  return (1e6 * cores) / requestsPerS;
}

export const bench = ({ quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> =>
  withHttpsLab(async (lab) => {
    const cases = casesOf(lab)
      .slice(0, quick ? 1 : undefined)
      .map((each) => ({ ...each, samples: [] as number[] }));
    for (let round = 0; round < rounds; round++) for (const each of cases) each.samples.push(await measuredCpuUs(lab, each));
    let figure = 0;
    for (const each of cases) {
      const [planned, measured] = [await plannedCpuUs(lab, each), quantile(each.samples, 0.5)];
      const ratio = planned / measured;
      publish(`Planned CPU time of ${each.title}`, amount(planned, 'µs'), `measured: ${amount(measured, 'µs')}`, ratio.toFixed(2));
      if (each.url !== lab.urls.plain) figure = Math.max(figure, 100 * Math.abs(ratio - 1));
    }
    return { figure, unit: '% deviation', baseline: null, reach: DEVIATION_PERCENT_MAX, better: 'lower' };
  });
