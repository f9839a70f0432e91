// Tests the `break` and `heal` commands on a real swarm with a scout. The host's faults are commands that create and
// remove files in the test's folder. One of them cannot be reverted until the test allows it.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { createSwarmKit, PATIENCE_MS, type SwarmKit, seedFolder } from '../support/swarm-kit.ts';
import { until } from '../support/until.ts';

let kit: SwarmKit;
beforeAll(async () => {
  kit = await createSwarmKit();
  kit.environment.QUILT_JOURNAL = join(kit.folder, 'journal');
}, PATIENCE_MS);
afterAll(() => kit.close());

async function says(line: string, code: number, told: RegExp): Promise<void> {
  const ran = await kit.run(...line.split(' '));
  expect(ran.out() + ran.err(), line).toMatch(told);
  expect(ran.code, line).toBe(code);
}

it('injects, rejects and heals faults, and reports a stuck fault until the host itself is healed', {
  timeout: PATIENCE_MS * 4,
}, async () => {
  const mark = join(kit.folder, 'mark');
  const commands = { mark: { run: ['mkdir', mark], undo: ['rmdir', mark], healed: ['test', '!', '-e', mark] } };
  writeFileSync(join(kit.folder, 'scout.yaml'), stringify({ labels: { host: 'one' }, allow: { faults: ['command'], commands } }));
  const scenario = kit.scenario('by-hand', { holdS: 110 });
  writeFileSync(scenario, 'faults: { marked: { after: { http_reqs: rate>1000000 }, for: 1m, command: mark } }', { flag: 'a' });
  await says('heal', 0, /no faults remain on this host/);

  const ran = kit.start('run', scenario, '--nodes', '1', '--scout', 'scout.yaml');
  await until('the ticket exists', () => ran.err().includes('forming') && existsSync(join(kit.runFolder(), 'ticket')), PATIENCE_MS);
  const ticket = readFileSync(join(kit.runFolder(), 'ticket'), 'utf8').trim();
  await kit.untilStatus(seedFolder(kit.runFolder()), 'the load is running', ({ board }) => board.endpointsActive > 0, true);

  await says('break', 0, /marked +waiting/);
  await says(`break marked --run ${ticket}`, 104, /operator key/);
  await says('break command other --for 5s', 104, /on one: refused: .*other/);
  await says('break cut 50%', 0, /cut on node-1: done/);
  await says('break command mark --for 1s --wait', 0, /command on one: healed/);
  await says('break marked', 0, /marked on one: applied/);
  expect(existsSync(mark)).toBe(true);
  await says('heal marked', 0, /marked on one: healed/);
  expect(existsSync(mark)).toBe(false);
  await says('heal', 0, /no fault is active/);

  await says('break marked', 0, /applied/);
  writeFileSync(join(mark, 'in-the-way'), '');
  await says('heal', 114, /NOT HEALED.*as root.*rmdir/s);
  await says('stop', 0, /requested to/);
  expect(await ran.ended).toBe(114);
  await says('heal --here', 114, /NOT HEALED.*rmdir/s);
  rmSync(join(mark, 'in-the-way'));
  await says('heal', 0, /healing this host/);
  expect(existsSync(mark)).toBe(false);
});
