// Tests that calls to healthy independent peers are delivered in full, also across mute and hold, and that only peers
// that forward the payload give an end-to-end delay.

import { describe, expect, it, type TestContext, vi } from 'vitest';
import { NUMBERS, needsAsterisk, startAsterisk } from '../../support/peers/asterisk.ts';
import { startBaresip } from '../../support/peers/baresip.ts';
import { startLinphone } from '../../support/peers/linphone.ts';
import { startSippUas } from '../../support/peers/sipp.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';

const MUTE = [{ talk: '7s' }, { mute: '7s' }];
const HOLD = [{ talk: '7s' }, { hold: '7s' }];

async function expectDelivered({ onTestFinished }: TestContext, type: string, behavior: object, streams: string[], isForwarded: boolean) {
  const groups = { callers: { type, load: { endpoints: 1, shape: [{ step: 1, for: '28s' }] }, behavior } };
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'healthy', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  await harness.runAll();
  expect(harness.errors()).toEqual([]);
  for (const stream of streams) {
    const { pass, total } = rateOf(harness.metric('ep_delivered', { stream }));
    expect(pass / total, stream).toBeGreaterThan(0.95);
    expect(counterOf(harness.metric('ep_streams', { stream, outcome: 'delivered' })), stream).toBe(1);
  }
  expect(rateOf(harness.metric(`${type}_rtp_lost`)).pass).toBe(0);
  expect(trendOf(harness.metric(`${type}_mos`)).min).toBeGreaterThan(3.5);
  expect(trendOf(harness.metric(`${type}_rtp_delay`)).count > 0).toBe(isForwarded);
}

const callTo = (port: number, steps: object[]) => ({ server: `sip:127.0.0.1:${port}`, call: `sip:bob@127.0.0.1:${port}`, do: steps });

// The calls mostly wait, so all of them run at once.
vi.setConfig({ maxConcurrency: 6 });

const phones = needs('baresip', 'linphone-daemon', 'sipp');
describe.skipIf(phones.isMissing).concurrent(phones.title('SIP peers'), { timeout: 90_000 }, () => {
  it.for([
    ['baresip', 'mute', startBaresip, MUTE],
    ['baresip', 'hold', startBaresip, HOLD],
    ['linphone', 'mute', startLinphone, MUTE],
    ['linphone', 'hold', startLinphone, HOLD],
  ] as const)('%s delivers a call with %s', async ([, , start, steps], test) => {
    const { port, stop } = await start();
    test.onTestFinished(stop);
    await expectDelivered(test, 'sip', callTo(port, steps), ['audio-in', 'audio-out'], false);
  });

  it("SIPp's echo delivers a call with mute", async (test) => {
    const { port, stop } = await startSippUas();
    test.onTestFinished(stop);
    await expectDelivered(test, 'sip', callTo(port, MUTE), ['audio-in'], true);
  });
});

const asterisk = needsAsterisk();
it.skipIf(asterisk.isMissing).concurrent(
  asterisk.title("Asterisk's echo delivers an H.323 call with mute"),
  { timeout: 90_000 },
  async (test) => {
    const { server, stop } = await startAsterisk();
    test.onTestFinished(stop);
    await expectDelivered(test, 'h323', { server, call: NUMBERS.echo, do: MUTE }, ['audio-in'], true);
  },
);
