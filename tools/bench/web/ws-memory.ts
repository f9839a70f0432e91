// ws-memory: measures the memory per idle webcast viewer, which is the growth of a worker's resident set from 1,000 viewers to
// many, each in a fresh worker and after garbage collection. It includes the endpoint, its session and its connection, but not the
// kernel's socket memory. A bare client on the `ws` package is measured the same way, with fewer viewers. Over `wss://`, the
// viewers verify a chain with an intermediate certificate.

// `--rows` adds to the plain viewers only some of tls13, senders and tls12.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { LISTENER_KB } from '../../../node/plan/tls-cost.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { issueCertificate, selfSigned } from '../../self-signed.ts';
import { type BenchHarness, describeCores, HOST, root, withBenchHarness } from '../media/harness/harness.ts';
import { selectRows } from '../shared/select-rows.ts';
import { type AudienceService, growthKb, holdByWorker, holdByWs, PORT } from './websocket/audience.ts';

export const about = 'resident memory per connected WebSocket viewer in a worker, against a bare client on the ws package';

const GOAL_KB = 6;
const JOIN_PER_S = 1_000;
const EVERY_MS = 10_000;
const SECURE_GOAL_KB = 25;
/** A join costs each side over a millisecond, and each side has one core. */
const SECURE_JOIN_PER_S = 250;

/** The viewers verify a chain with an intermediate certificate, as that of a public site has. */
function secureService(harness: BenchHarness, maxVersion: string): AudienceService {
  const authority = selfSigned('root');
  const intermediate = issueCertificate(['intermediate'], { issuer: authority });
  const site = issueCertificate([HOST], { issuer: intermediate });
  const [caFile, siteFile] = [join(harness.folder, 'ca.pem'), join(harness.folder, 'site.pem')];
  writeFileSync(caFile, authority.cert);
  writeFileSync(siteFile, site.cert + intermediate.cert + site.key);
  return {
    url: `wss://${HOST}:${PORT}/`,
    options: { tls: { ca: './ca.pem', maxVersion } },
    async start(_, everyMs) {
      const server = harness.start('peer', process.execPath, [`${root}tools/bench/web/websocket/wss-server.ts`, PORT, everyMs, siteFile]);
      if ((await server.line()) !== 'ready') throw new Error('the wss server did not start');
      return server;
    },
  };
}

async function measureSecure(harness: BenchHarness, version: '1.2' | '1.3', few: number, many: number): Promise<void> {
  const init = { everyMs: EVERY_MS, joinPerS: SECURE_JOIN_PER_S, service: secureService(harness, `TLSv${version}`) };
  const hold = (viewers: number) => holdByWorker(harness, { ...init, viewers }, 1);
  const kb = growthKb(await hold(few), await hold(many), many - few);
  const plannedKb = version === '1.3' ? LISTENER_KB.secure : LISTENER_KB.openSsl;
  publish(
    `Memory per \`wss://\` viewer with TLS ${version}, up to ${amount(many)}`,
    amount(kb, 'kB'),
    `plan: ${amount(plannedKb, 'kB')}`,
    (kb / plannedKb).toFixed(2),
  );
  if (version === '1.3' && kb > SECURE_GOAL_KB) throw new Error(`a wss:// viewer takes more than ${SECURE_GOAL_KB} kB`);
}

/** Each user sends a message every ten seconds, which the server ignores. */
async function measureSenders(harness: BenchHarness, few: number, many: number): Promise<void> {
  const service = secureService(harness, 'TLSv1.3');
  const options = { ...service.options, send: { rate: 0.1, text: 'hello' } };
  const hold = (viewers: number) =>
    holdByWorker(harness, { everyMs: EVERY_MS, joinPerS: SECURE_JOIN_PER_S, service: { ...service, options }, viewers }, 1);
  const kb = growthKb(await hold(few), await hold(many), many - few);
  publish('Memory per `wss://` user that also sends', amount(kb, 'kB'));
}

export async function bench({ quick, rows = quick ? 'tls13' : undefined }: BenchOptions): Promise<BenchResult> {
  const [few, many, manyWs] = quick ? [1_000, 8_000, 4_000] : [1_000, 16_000, 5_000];
  const secureRows: Record<string, (harness: BenchHarness) => Promise<void>> = {
    tls13: (harness) => measureSecure(harness, '1.3', few, quick ? manyWs : many),
    senders: (harness) => measureSenders(harness, few, many),
    tls12: (harness) => measureSecure(harness, '1.2', few, manyWs),
  };
  const selected = selectRows(secureRows, rows);
  out(describeCores());
  return withBenchHarness(async (harness) => {
    const audienceOf = (viewers: number): { viewers: number; everyMs: number; joinPerS: number } => ({
      viewers,
      everyMs: EVERY_MS,
      joinPerS: JOIN_PER_S,
    });
    const figure = growthKb(await holdByWorker(harness, audienceOf(few), 1), await holdByWorker(harness, audienceOf(many), 1), many - few);
    const baseline = growthKb(await holdByWs(harness, audienceOf(few), 1), await holdByWs(harness, audienceOf(manyWs), 1), manyWs - few);
    publish(
      `Memory per viewer, up to ${amount(many)}`,
      amount(figure, 'kB'),
      `\`ws\`: ${amount(baseline, 'kB')}`,
      (figure / baseline).toFixed(2),
    );
    for (const [, measure] of selected) await measure(harness);
    return { figure, unit: 'kB/viewer', baseline, reach: GOAL_KB, better: 'lower' };
  });
}
