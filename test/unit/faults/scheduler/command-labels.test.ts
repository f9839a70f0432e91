// Tests labels that come from commands: how a scout reads them, and how a swarm on a virtual clock selects hosts by them.

import { expect, it } from 'vitest';
import { localHostRuntime } from '../../../../node/app/faults/host-environment.ts';
import { commandLabelsOf } from '../../../../node/faults/scout/command-labels.ts';
import { parseScoutFile } from '../../../../node/faults/scout/scout-file.ts';
import { createFaultSchedulerHarness, type FaultSchedulerHarnessInit, faultOf } from '../../../support/faults/fault-scheduler-harness.ts';

const where = [{ role: 'primary' }];
const faults = [faultOf('one', { where }), faultOf('two', { where, when: { kind: 'at', atMs: 20_000 } })];
const roleOf = (isPrimary: boolean) => ({ labels: { role: isPrimary ? 'primary' : 'replica' }, failures: [] });

async function run(init: FaultSchedulerHarnessInit) {
  const swarm = createFaultSchedulerHarness({ faults, ...init });
  await swarm.until();
  return { ...swarm, hit: swarm.deeds.map(({ name, node, fromMs }) => `${name} ${node} ${fromMs}`) };
}

it('hits the new primary after a failover, on time', async () => {
  const { hit, plays } = await run({ readRole: (node, atMs) => roleOf(node === (atMs < 15_000 ? 'scout0' : 'scout1')) });
  expect(hit).toEqual(['one scout0 10000', 'two scout1 20000']);
  expect(plays()[1]?.hosts[0]?.labels).toEqual({ host: 'scout1', zone: 'b', role: 'primary' });
});

it.each([
  ['fails', { labels: {}, failures: ['no such file'] }, 'no such file'],
  ['is not reported', null, 'it did not report its labels in time'],
])('forgets a label whose command %s, and skips a fault that finds no host', async (_, reading, why) => {
  const { hit, plays } = await run({
    readRole: (node, atMs) => (node === 'scout1' ? roleOf(false) : atMs < 15_000 ? roleOf(true) : reading),
  });
  expect(hit).toEqual(['one scout0 10000']);
  expect(plays()[1]?.skipped).toEqual({ cause: 'nobody', why: `there is no scout with role=primary; scout0: ${why}` });
});

it('runs no command for a fault that selects by fixed labels', async () => {
  const { hit } = await run({ faults: [faultOf('one', { where: [{ zone: 'b' }] })], readRole: () => expect.fail('a command ran') });
  expect(hit).toEqual(['one scout1 10000']);
});

it('keeps a label from a command apart from the labels that tag metrics', () => {
  expect(parseScoutFile('labels: { zone: a, role: { command: [echo, primary] } }', 'scout.yaml')).toEqual({
    ok: true,
    value: expect.objectContaining({ labels: { zone: 'a' }, labelCommands: { role: ['echo', 'primary'] } }),
  });
});

it('takes only one word from a command that succeeds', async () => {
  const commands = {
    good: ['echo', 'primary'],
    failed: ['sh', '-c', 'echo primary; exit 3'],
    silent: ['true'],
    wordy: ['echo', 'ERR unknown command'],
    absent: ['no-such-program'],
  };
  const reading = await commandLabelsOf(commands, localHostRuntime(), () => {})?.read();
  expect(reading?.labels).toEqual({ good: 'primary' });
  expect(reading?.failures.toSorted()).toEqual([
    'the command of the label absent failed: spawn no-such-program ENOENT',
    'the command of the label failed failed: it exited with code 3',
    'the command of the label silent failed: it printed no value.',
    'the command of the label wordy failed: it must print one word, not "ERR unknown command"',
  ]);
});

it('kills a command that hangs', async () => {
  const runtime = localHostRuntime();
  const clock = { ...runtime.clock, at: (_: number, callback: () => void) => runtime.clock.at(0, callback) };
  expect(await commandLabelsOf({ role: ['sleep', '600'] }, { ...runtime, clock }, () => {})?.read()).toEqual({
    labels: {},
    failures: ['the command of the label role failed: it did not finish within 3 s'],
  });
});
