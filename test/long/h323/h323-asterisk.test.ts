// Tests the h323 endpoint type and the test target against an independent stack, that of Asterisk. Every combination of
// procedures is tested in both directions, and verified by the PIN that Asterisk reads and by the echo. DTMF is sent
// over H.245, because this Asterisk does not read RFC 4733 in H.323 calls, not even its own.

import { describe, expect, it, type TestContext } from 'vitest';
import { startTarget } from '../../../node/target/target.ts';
import { freePort, isTcpPortListening } from '../../../tools/lab/ports.ts';
import { type AsteriskInit, NUMBERS, needsAsterisk, startAsterisk } from '../../support/peers/asterisk.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';

const BOOLEANS = [true, false];
const OUR_PROCEDURES = BOOLEANS.flatMap((fastConnect) =>
  BOOLEANS.flatMap((tunnelling) => BOOLEANS.map((earlyH245) => ({ fastConnect, tunnelling, earlyH245 }))),
);
const ASTERISK_SETTINGS = BOOLEANS.flatMap((isFast) =>
  BOOLEANS.map((isTunnelling) => [`faststart=${isFast}`, `h245tunneling=${isTunnelling}`]),
);
const POLL_OPTIONS = { timeout: 30_000 };
const LEAVE = { leave: true };

async function serve({ onTestFinished }: TestContext, init?: AsteriskInit) {
  const asterisk = await startAsterisk(init);
  onTestFinished(asterisk.stop);
  return asterisk;
}

/** Runs one endpoint and one call for each behavior. */
async function run({ expect, onTestFinished }: TestContext, server: string, behaviors: readonly object[]) {
  const load = { endpoints: 1, shape: [{ step: 1, for: '30s' }] };
  const common = { server, media: { dtmf: 'h245', firstPacketTimeout: '20s' }, do: [{ talk: '3s' }, LEAVE] };
  const groups = Object.fromEntries(
    behaviors.map((overrides, index) => [`g${index}`, { type: 'h323', load, behavior: { ...common, ...overrides } }]),
  );
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'asterisk', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  // A callee stays to wait for the next call, so the run is not awaited.
  void harness.runAll();
  await expect.poll(() => rateOf(harness.metric('h323_call_failed')).total, POLL_OPTIONS).toBe(behaviors.length);
  return {
    causes: harness.errors().map(({ cause }) => cause),
    samples: (name: string, tags = {}) => trendOf(harness.metric(`h323_${name}`, tags)).count,
    sum: (name: string) => counterOf(harness.metric(`h323_${name}`)),
  };
}

const need = needsAsterisk();

describe.skipIf(need.isMissing)(need.title('Asterisk'), { timeout: 90_000 }, () => {
  it.for(ASTERISK_SETTINGS)('with %s and %s calls and is called under every procedure', async (settings, test) => {
    const ports = new Set<number>();
    while (ports.size < OUR_PROCEDURES.length) ports.add(await freePort());
    const peerPorts = [...ports];
    const asterisk = await serve(test, { settings, peerPorts });
    const behaviors = OUR_PROCEDURES.flatMap((procedures, index) => [
      { ...procedures, call: NUMBERS.pin },
      { ...procedures, listenPort: peerPorts[index], answer: { after: '200ms' } },
    ]);
    const pins = behaviors.map((_, index) => `${10 + index}*`);
    const steps = [{ roundTrip: true }, { talk: '2s' }, LEAVE];
    const running = run(
      test,
      asterisk.server,
      behaviors.map((each, index) => ({ ...each, pin: { digits: `${pins[index]}#`, after: '1s' }, do: steps })),
    );
    await expect.poll(() => peerPorts.every(isTcpPortListening), POLL_OPTIONS).toBe(true);
    for (const port of peerPorts) await asterisk.call(port, '1', NUMBERS.pin);
    const { causes, samples, sum } = await running;
    expect(causes).toEqual([]);
    expect(asterisk.pins().sort()).toEqual(pins);
    for (const method of ['TCS', 'round-trip']) expect(samples('request_duration', { method }), method).toBe(pins.length);
    expect([samples('rtp_first_packet'), sum('unexpected')]).toEqual([pins.length, 0]);
  });

  it.concurrent('reads a PIN in early media, and then answers', async (test) => {
    const { server, pins } = await serve(test);
    const { causes, samples } = await run(test, server, [{ call: NUMBERS.earlyPin, pin: { digits: '4711#', early: true } }]);
    expect([causes, pins(), samples('early_media'), samples('call_setup')]).toEqual([[], ['4711'], 1, 1]);
  });

  it.concurrent('sends unnegotiated DTMF events, and can be put on hold', async (test) => {
    const { server } = await serve(test);
    const { causes, samples, sum } = await run(test, server, [{ call: NUMBERS.pressing, do: [{ talk: '4s' }, { hold: '200ms' }, LEAVE] }]);
    expect([causes, ...['hold', 'resume'].map((method) => samples('request_duration', { method }))]).toEqual([[], 1, 1]);
    // Three digits are at least 15 packets. One audio packet can arrive after the call has been released.
    expect(sum('rtp_rejected')).toBeLessThan(15);
    expect(samples('mos')).toBeGreaterThan(0);
  });

  it.concurrent.for([
    ['busy', { call: NUMBERS.busy }],
    ['unavailable', { call: NUMBERS.congestion }],
    ['ended-no-common-codec', { call: NUMBERS.echo, media: { audio: { codec: 'G722' } } }],
  ] as const)('is the cause of %s', async ([cause, behavior], test) => {
    const { server } = await serve(test);
    expect((await run(test, server, [behavior])).causes).toEqual([cause]);
  });

  it.concurrent.for([
    ['rfc2833', { event: 3, input: 0 }],
    ['h245signal', { event: 0, input: 3 }],
    ['h245alphanumeric', { event: 0, input: 3 }],
    ['q931keypad', { event: 0, input: 3 }],
  ] as const)('calls the embedded target, which reads its DTMF by %s', async ([mode, digits], test) => {
    const h323Port = await freePort();
    const target = await startTarget({ h323Port });
    test.onTestFinished(async () => void (await target.stop()));
    const asterisk = await serve(test, { settings: [`dtmfmode=${mode}`], peerPorts: [h323Port] });
    await asterisk.call(h323Port, 'echo', NUMBERS.pressing);
    await test.expect.poll(() => target.stats().h323?.digits, POLL_OPTIONS).toEqual(digits);
  });
});
