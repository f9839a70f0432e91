// Tests the `break` and `heal` commands on a real swarm with a scout. The host's faults are commands that create and
// remove files in the test's folder. One of them cannot be reverted until the test allows it.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { LOAD_LINE } from '../../support/progress.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.environment.QUILT_JOURNAL = join(harness.folder, 'journal');
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

async function expectCommand(line: string, code: number, expected: RegExp, run: SwarmHarness['runInProcess'] = harness.run): Promise<void> {
  const command = await run(...line.split(' '));
  expect(command.out() + command.err(), line).toMatch(expected);
  expect(command.code, line).toBe(code);
}

const expectInProcess = (line: string, code: number, expected: RegExp) => expectCommand(line, code, expected, harness.runInProcess);

it('injects, rejects and heals faults, and reports a stuck fault until the host itself is healed', {
  timeout: SWARM_TIMEOUT_MS * 4,
}, async () => {
  const markerPath = join(harness.folder, 'mark');
  const commands = { mark: { run: ['mkdir', markerPath], undo: ['rmdir', markerPath], healed: ['test', '!', '-e', markerPath] } };
  writeFileSync(join(harness.folder, 'scout.yaml'), stringify({ labels: { host: 'one' }, allow: { faults: ['command'], commands } }));
  const scenario = harness.scenario('by-hand', { holdS: 110, thinkMs: 1000 });
  writeFileSync(scenario, 'faults: { marked: { after: { http_reqs: rate>1000000 }, for: 1m, command: mark } }', { flag: 'a' });
  await expectCommand('heal', 0, /no faults remain on this host/);

  const command = harness.start('run', scenario, '--nodes', '1', '--scout', 'scout.yaml');
  await until(
    'the ticket exists',
    () => LOAD_LINE.test(command.err()) && existsSync(join(harness.runFolder(), 'ticket')),
    SWARM_TIMEOUT_MS,
  );
  const ticket = readFileSync(join(harness.runFolder(), 'ticket'), 'utf8').trim();
  await harness.untilStatus(seedFolder(harness.runFolder()), 'the load is running', ({ board }) => board.endpointsActive > 0, true);

  await expectInProcess('break', 0, /marked +waiting/);
  await expectInProcess(`break marked --run ${ticket}`, 104, /operator key/);
  await expectInProcess('break command other --for 5s', 104, /on one: refused: .*other/);
  await expectInProcess('break cut 50%', 0, /cut on node-1: done/);
  await expectCommand('break command mark --for 1s --wait', 0, /command on one: healed/);
  await expectInProcess('break marked', 0, /marked on one: applied/);
  expect(existsSync(markerPath)).toBe(true);
  await expectInProcess('heal marked', 0, /marked on one: healed/);
  expect(existsSync(markerPath)).toBe(false);
  await expectInProcess('heal', 0, /no fault is active/);

  await expectInProcess('break marked', 0, /applied/);
  writeFileSync(join(markerPath, 'in-the-way'), '');
  await expectCommand('heal', 114, /NOT HEALED.*as root.*rmdir/s);
  await expectInProcess('stop', 0, /requested to/);
  expect(await command.ended).toBe(114);
  await expectCommand('heal --here', 114, /NOT HEALED.*rmdir/s);
  rmSync(join(markerPath, 'in-the-way'));
  await expectCommand('heal', 0, /healing this host/);
  expect(existsSync(markerPath)).toBe(false);
});
