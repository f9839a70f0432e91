// The compliance suite for fault types, built in or not. Only `appliedFaultCase` changes this machine.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { FaultPlugin, HostChange, HostCommand } from '../../api/plugin.ts';
import type { FaultType } from '../../faults/fault.ts';
import { faultTypeOfPlugin } from '../../faults/fault-plugin.ts';
import { policyViolationOf } from '../../faults/scout/fault-policy.ts';
import { MONITOR_ONLY } from '../../faults/scout/scout-file.ts';
import type { ComplianceCase } from './case.ts';

const SENTENCE = /^(?!.*(undefined|NaN|\[object)).{5,200}$/;
const UNUSUAL_VALUES = [null, '', ' ', -1, 0, 1e99, true, [], [[]], {}, 'a\nb', '$(id)', '-1s', '200%'];
const COMMAND_MS_MAX = 10_000;

export function faultCases(type: FaultType): ComplianceCase[] {
  const { example, options } = type;
  const keyed = typeof example === 'object' && !Array.isArray(example) ? { ...example } : {};
  return [
    {
      name: 'has an example, a description and a JSON schema',
      async run() {
        assert.deepEqual(JSON.parse(JSON.stringify(example)), example);
        assert.match(type.summary, SENTENCE);
        assert.match(type.describe(options.parse(example)), SENTENCE);
        assert.ok('$schema' in z.toJSONSchema(options, { io: 'input' }));
      },
    },
    {
      name: 'rejects an unknown key, and rejects or describes unusual values',
      async run() {
        assert.ok(!options.safeParse({ ...keyed, misspelt: 1 }).success, 'an unknown key must be an error');
        const variants = Object.keys(keyed).flatMap((key) => UNUSUAL_VALUES.map((value) => ({ ...keyed, [key]: value })));
        for (const input of [...UNUSUAL_VALUES, ...variants]) {
          const parsed = options.safeParse(input);
          if (parsed.success) assert.doesNotMatch(type.describe(parsed.data), /undefined|NaN|\[object/, JSON.stringify(input));
        }
      },
    },
    {
      name: 'is denied on a host until its type and its targets are allowed',
      async run() {
        for (const faults of [[], [type.type]]) {
          const file = { ...MONITOR_ONLY, allow: { ...MONITOR_ONLY.allow, faults } };
          const violation = policyViolationOf(file, { options: example, forMs: 1000 }, type) ?? 'scope() must name what the fault affects';
          assert.match(violation, type.actor === 'scout' ? /allow\./ : /not a fault that scouts apply/);
        }
      },
    },
  ];
}

function execute({ run: [program = '', ...args], input }: HostCommand) {
  const { status, stdout, stderr, error } = spawnSync(program, args, { input, encoding: 'utf8', timeout: COMMAND_MS_MAX });
  return { code: status, out: stdout ?? '', err: error?.message ?? stderr };
}

function executeAll(commands: readonly HostCommand[]): void {
  for (const command of commands) {
    const { code, err } = execute(command);
    assert.equal(code, 0, `${command.run.join(' ')} failed: ${err}`);
  }
}

function isGone({ isGone: check }: HostChange): boolean {
  const { code, out } = execute(check);
  return code === 0 && (check.lacks === undefined || !out.includes(check.lacks));
}

/** Makes the changes in order, and undoes them in reverse order. */
function makeAndUndo([change, ...later]: readonly HostChange[]): void {
  if (change === undefined) return;
  assert.ok(isGone(change), `isGone of ${change.what} must pass before the change`);
  try {
    executeAll(change.make);
    assert.ok(!isGone(change), `isGone of ${change.what} must fail while the change is applied`);
    makeAndUndo(later);
  } finally {
    executeAll(change.undo);
  }
  assert.ok(isGone(change), `isGone of ${change.what} must pass after the undo`);
}

export const appliedFaultCase = (plugin: FaultPlugin, input: unknown): ComplianceCase => ({
  name: 'makes, detects and undoes its changes',
  async run() {
    const type = faultTypeOfPlugin(plugin);
    const options = type.options.parse(input);
    const changes = await type.changes(options, {
      host: { query: async (command) => execute(command) },
      file: { ...MONITOR_ONLY, allow: { ...MONITOR_ONLY.allow, paths: ['/'] } },
      tag: `quilt_${randomBytes(6).toString('hex')}`,
      forMs: 1000,
      seed: 0,
      runId: 'compliance',
      labels: {},
      peers: [],
      swarmListeners: [],
    });
    assert.ok(changes.ok, changes.ok ? '' : changes.problems[0]?.message);
    makeAndUndo(changes.value as readonly HostChange[]);
  },
});
