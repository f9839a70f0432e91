// Tests calls to SIPp's built-in server, which abandons a call at an unexpected request and then ignores its BYE too.

import { expect, it, onTestFinished } from 'vitest';
import { startSippUas } from '../../support/peers/sipp.ts';
import { needs } from '../../support/prerequisites.ts';
import { rateOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';

const sipp = needs('sipp');

it.skipIf(sipp.isMissing)(sipp.title('requests fail if the session ends before their transactions time out'), async () => {
  const uas = await startSippUas();
  onTestFinished(uas.stop);
  const behavior = { server: `sip:127.0.0.1:${uas.port}`, call: 'sip:uas@127.0.0.1', pin: { digits: '1#', after: '1ms' } };
  const phones = { type: 'sip', load: { endpoints: 1, shape: [{ step: 1, for: '3s' }] }, gracefulStop: '5s', behavior };
  const scenario = JSON.stringify({ name: 'ignored', groups: { phones } });
  const harness = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  void harness.runAll();
  const failuresOf = (method: string): number => rateOf(harness.metric('sip_request_failed', { method })).pass;
  await expect.poll(() => ['INFO', 'BYE'].map(failuresOf), { timeout: 25_000 }).toEqual([1, 1]);
  expect(rateOf(harness.metric('sip_call_failed')).pass).toBe(1);
  expect(
    harness
      .errors()
      .map(({ cause, count }) => `${count} ${cause}`)
      .sort(),
  ).toEqual(['1 goodbye-lost', '1 unanswered']);
});
