// Tests one enrolled host through several runs, in which it is partitioned, killed and revoked.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ENROLL, type EnrollmentLab, type LabCommand, openEnrollmentLab, REVOKE, RUN } from '../../support/faults/enrollment-lab.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let lab: EnrollmentLab;
let key = '';
let agent: LabCommand;

const untilStoreIs = (isPaused: boolean) => until(`paused is ${isPaused}`, () => lab.isStorePaused() === isPaused, SWARM_TIMEOUT_MS);

const need = needsNetworkHarness();

describe.skipIf(need.isMissing)(need.title('an enrolled host'), { timeout: SWARM_TIMEOUT_MS * 2 }, () => {
  beforeAll(async () => {
    const proxies = "proxies: { api: { listen: 18080, upstream: '127.0.0.1:8080' } }";
    lab = await openEnrollmentLab((text) => `${text.replace('[pause]', '[pause, partition], peers: all, ports: all')}${proxies}`);
    key = await lab.add();
    agent = lab.start(ENROLL);
  }, SWARM_TIMEOUT_MS * 2);
  afterAll(() => lab.close());

  it('serves one run after another, and its proxies forward in between', async () => {
    lab.writeScenario(14);
    for (const count of [1, 2]) {
      await lab.start(RUN).expectVerdict(/redis-paused +\S+ +\d+ s +1 process/);
      await agent.printed('redis-paused: healed', count);
      const throughProxy = "fetch('http://127.0.0.1:18080').then(({ status }) => console.log(status))";
      expect(lab.host.run([process.execPath, '-e', throughProxy])).toMatch(/200/);
    }
  });

  it('stays in the run during a partition from the operator', async () => {
    lab.writeScenario(28, `for: 18s, partition: { from: [${lab.operator.address}] }`);
    const running = lab.start(RUN);
    await running.ended;
    await agent.printed('redis-paused: healed', 3);
    expect(running.output()).not.toMatch(/stopped responding|cannot be reached|lost/);
    expect(agent.output()).not.toMatch(/lease/);
  });

  it('is healed when its agent is killed, and returns to the run', async () => {
    lab.writeScenario(120, 'for: 100s, pause: store');
    const running = lab.start(RUN);
    await untilStoreIs(true);
    await lab.start(RUN).expectExit(104, /is serving another run/);
    agent.child.kill('SIGKILL');
    await untilStoreIs(false);
    await agent.ended;
    agent = lab.start(ENROLL);
    await Promise.all([running.printed('is back'), agent.printed('connected to swarm')]);
    running.child.kill('SIGINT');
    await running.ended;
    expect(running.output()).not.toMatch(/NOT HEALED|unconfirmed/);
  });

  it('is healed by a revocation, which fails the run, and refuses later runs', async () => {
    lab.writeScenario(24, 'for: 16s, pause: store');
    const running = lab.start(RUN);
    await untilStoreIs(true);
    await lab.start(REVOKE).expectExit(0, /has revoked your key/);
    expect(lab.isStorePaused()).toBe(false);
    await running.expectVerdict(/scheduled fault not applied: redis-paused \(it was gone after/, 'fault-not-applied');
    expect(running.output()).toMatch(/scouts left before the end/);
    expect(running.output()).not.toMatch(/NOT HEALED|unconfirmed/);
    await lab.start(RUN).expectExit(104, /but this run has none/);
    await lab.add();
    await lab.start(RUN).expectExit(104, /does not accept this operator key/);
    await lab.start('quilt-swarm agent list', lab.host).expectExit(0, new RegExp(`${key} +revoked`));
  });
});
