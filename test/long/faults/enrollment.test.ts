// Follows "A first fault on a second host" in the manual with the built program.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ENROLL, FIRST_FAULT, openEnrollmentLab, REVOKE, RUN } from '../../support/faults/enrollment-lab.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const need = needsNetworkHarness();

it.skipIf(need.isMissing)(
  need.title('a second host gets its first fault after three commands'),
  { timeout: SWARM_TIMEOUT_MS * 2 },
  async () => {
    const lab = await openEnrollmentLab();
    onTestFinished(lab.close);
    expect(FIRST_FAULT).toHaveLength(3);
    lab.writeScenario(14);
    await lab.add();
    const agent = lab.start(ENROLL);
    await lab.start(RUN).expectVerdict(/redis-paused +\S+ +\d+ s +1 process/);
    await agent.printed('redis-paused: healed');
    expect(lab.isStorePaused()).toBe(false);

    const keyPath = join(lab.operatorFolder, 'quilt-swarm/enrollment/private.key');
    expect(statSync(keyPath).mode & 0o777).toBe(0o600);
    const secret = readFileSync(keyPath, 'utf8').split('\n')[1] ?? '';
    const files = readdirSync(join(lab.operatorFolder, 'runs'), { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
    expect(files.filter((file) => readFileSync(join(file.parentPath, file.name)).includes(secret))).toEqual([]);

    await lab.start(REVOKE).expectExit(0, /has revoked your key/);
    agent.child.kill('SIGTERM');
    expect(await agent.ended).toBe(0);
  },
);
