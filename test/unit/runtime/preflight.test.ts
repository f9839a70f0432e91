// Tests which work a node declines when it lacks a program, a name or its workers, and that its messages hold no secret.

import { expect, it, vi } from 'vitest';
import { readScenario } from '../../../node/app/plan/read-scenario.ts';
import { assert } from '../../../node/base/assert.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { HOOK_WORK, type Trouble } from '../../../node/core/trouble/work.ts';
import { TroubleReporter } from '../../../node/runtime/trouble/trouble-reporter.ts';

const LOAD = 'load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }';
const text = `name: preflight
variables: { token: '' }
targets: { api: 'http://\${vars.token}.test', admin: 'http://admin.test', cdn: 'http://cdn.test' }
setup: [{ url: '\${targets.admin}/' }]
groups:
  web: { type: http, ${LOAD}, behavior: { requests: [{ url: '\${targets.api}/' }] } }
  web2: { type: exec, constraints: { region: eu }, ${LOAD}, behavior: { command: [no-such-program], targets: ['127.0.0.1:9'] } }
`;
const source = { text, file: 's.yaml', folder: import.meta.dirname, variables: { token: 'Hunter2Hunter2' } };
const strict = await readScenario(source);
const lenient = await readScenario({ ...source, assumesPrograms: true });

async function preflight(region: string, hostsToCheck: string[] = [], workerProblem: string | null = null) {
  assert(lenient.ok && !strict.ok, `only a program is missing: ${JSON.stringify(lenient.ok || lenient.problems)}`);
  const troubles: Trouble[] = [];
  const close = vi.fn();
  const reporter = new TroubleReporter({
    state: { config: { capabilities: { labels: { region } } } } as unknown as NodeState,
    emit: (event) => event.type === 'preflight-finished' && troubles.push(...event.troubles),
    unresolvedHosts: async (hosts) => new Map(hosts.map((host) => [host, 'no such host'])),
  });
  const run = { scenario: lenient.value.scenario, missingPrograms: strict.problems, hostsToCheck };
  await reporter.preflight(run, { started: Promise.resolve(workerProblem), close });
  return { troubles, close };
}

it('declines the group whose program is missing, unless that group runs elsewhere', async () => {
  const message = expect.stringContaining('cannot run group web2: program no-such-program was not found');
  expect((await preflight('eu')).troubles).toEqual([{ work: [1], message }]);
  expect((await preflight('us')).troubles).toEqual([]);
});

it.each([
  ['hunter2hunter2.test', [0]],
  ['admin.test', [HOOK_WORK]],
  ['cdn.test', 'all'],
])('declines the work that needs %s', async (host, work) => {
  const { troubles } = await preflight('us', [host]);
  expect(troubles).toEqual([{ work, message: expect.stringContaining('.test does not resolve: no such host'), isUnresolvedTarget: true }]);
  expect(troubles[0]?.message).not.toMatch(/hunter/i);
});

it('declines everything and stops restarting workers that cannot start', async () => {
  const { troubles, close } = await preflight('us', [], 'bad value Hunter2Hunter2');
  expect(troubles).toEqual([{ work: 'all', message: expect.stringMatching(/^cannot start workers: bad value (?!Hunter)/) }]);
  expect(close).toHaveBeenCalledOnce();
});
