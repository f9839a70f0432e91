// Runs the cases against the guest, and prints their results. run.ts starts it in the guest's network namespace, and
// in a PID namespace of its own, so that everything it starts ends with it.
// Arguments: the folder of the disks, the time limit in milliseconds, and the names of the cases. It sends its parent the
// number of cases that passed.

import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { selectGroups } from './groups.ts';
import { type Group, Lab } from './lab.ts';
import { expectNoLeftovers } from './leftovers.ts';
import { LAB_FOLDER } from './machine.ts';
import { IMAGE_LAYOUT } from './program.ts';
import { startRegistry } from './registry.ts';
import { healAll, startTarget } from './swarm.ts';

const [disks = '', limitMs, ...names] = process.argv.slice(2);
const deadline = AbortSignal.timeout(Number(limitMs));
const timedOut = once(deadline, 'abort');
const folder = join(LAB_FOLDER, 'last');
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder);
const lab = new Lab(folder, disks);

/** Runs a step, prints its result, and returns whether it succeeded. */
async function step(title: string, action: () => Promise<unknown> | undefined): Promise<boolean> {
  const startMs = performance.now();
  const report = (result: string): void => out(`${result} ${title} (${Math.round((performance.now() - startMs) / 1000)} s)`);
  lab.log(`=== ${title}`);
  try {
    if (!deadline.aborted) await Promise.race([action(), timedOut]);
    if (deadline.aborted) throw new Error('the lab has reached its time limit: select fewer cases, or use an idle computer');
    report('ok    ');
    return true;
  } catch (error) {
    report('FAILED');
    for (const line of String(error).split('\n')) out(`       ${line}`);
    return false;
  }
}

/** Returns the number of cases that passed. The teardown checks the run that they shared, so none passes without it. */
async function runGroup(group: Group): Promise<number> {
  let passed = 0;
  const isReady = await step(`${group.name}: setup`, () => group.setUp?.(lab));
  for (const { name, run } of isReady ? group.cases : []) {
    if (await step(`${group.name}/${name}`, () => run(lab).then(() => expectNoLeftovers(lab)))) passed++;
    else await step(`${group.name}: healing`, () => healAll(lab).then(() => lab.guest('journalctl --lines 60; systemctl reset-failed')));
  }
  return (await step(`${group.name}: teardown`, () => group.tearDown(lab).then(() => expectNoLeftovers(lab)))) ? passed : 0;
}

async function prepare(): Promise<void> {
  await startRegistry(new Map(Object.entries({ web: join(disks, 'web'), pause: join(disks, 'pause'), 'quilt-swarm': IMAGE_LAYOUT })));
  await startTarget();
  await lab.waitForBoot();
  await lab.setGuestClock(0);
  await lab.installProgram();
}

out(`the log is ${join(folder, 'lab.log')}`);
const groups = selectGroups(names);
let passed = 0;
if (await step('boot', prepare)) for (const group of groups) passed += await runGroup(group);
process.send?.(passed);
