// Chromium records a visit to a real application, `new --from` imports it, and twenty users replay it. The application's
// own data must then show that each user worked on an object of its own. With a wrong password, the run must fail.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { django, GROUP_NAME } from '../../../tools/lab/recordings/django.ts';
import { gitea } from '../../../tools/lab/recordings/gitea.ts';
import { jupyterLab } from '../../../tools/lab/recordings/jupyterlab.ts';
import { openRecordingLab, type RecordingLab } from '../../../tools/lab/recordings/lab.ts';
import { FLOW_NAME, nodeRed } from '../../../tools/lab/recordings/node-red.ts';
import { linux, needs, needsAll } from '../../support/prerequisites.ts';
import { exitCodeFor, expectFailed, expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, type StartedCommand, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const USERS = 20;
const TIMEOUT_MS = 600_000;
const UUID = /^[0-9a-f]{8}-[0-9a-f-]{27}$/;

/** `unique` selects the listed values that must differ between users. */
const VISITS = [
  { name: 'Django admin', application: django, programs: needs('django-admin'), unique: GROUP_NAME, socketUsers: 0 },
  { name: 'Gitea', application: gitea, programs: needs('gitea', 'git', 'setpriv'), socketUsers: 0 },
  { name: 'Node-RED', application: nodeRed, programs: needs('node-red'), unique: FLOW_NAME, socketUsers: USERS },
  // Each user of the kernel's socket starts another kernel, which takes a second of CPU time.
  { name: 'JupyterLab', application: jupyterLab, programs: needs('jupyter-lab', 'setpriv'), unique: UUID, socketUsers: 5 },
];

interface Step {
  until?: object;
  timeout?: string;
}

interface Scenario {
  values?: Record<string, string>;
  groups: Record<string, { type: string; load: object; behavior: { before?: Step[]; steps?: Step[] } }>;
  thresholds: Record<string, string>;
}

const waitsOf = ({ groups }: Scenario): Step[] =>
  Object.values(groups).flatMap(({ behavior }) => behavior.steps?.filter((step) => 'until' in step) ?? []);

/** The only edit of what the scenario sends. */
function makeUnique({ values = {} }: Scenario, unique: string | RegExp): void {
  for (const [name, value] of Object.entries(values)) values[name] = value.replace(unique, '${uuid}');
}

/** Each user makes the visit once. */
function withLoad(scenario: Scenario, socketUsers: number, socketHold: string): Scenario {
  const copy = structuredClone(scenario);
  for (const group of Object.values(copy.groups)) {
    const isJourney = group.type === 'http';
    const shape = [{ ramp: '100%', over: '2s' }, { hold: isJourney ? '8m' : socketHold }];
    group.load = { endpoints: isJourney ? USERS : socketUsers, shape };
    if (isJourney) Object.assign(group.behavior, { repeat: 1 });
  }
  return copy;
}

/** The speed of the test machine must not decide the verdict. */
function liftTimeLimits(scenario: Scenario): void {
  const timeout = '3m';
  delete scenario.thresholds.http_req_duration;
  for (const step of waitsOf(scenario)) step.timeout = timeout;
  for (const { type, behavior } of Object.values(scenario.groups)) {
    Object.assign(behavior, type === 'http' ? { timeout } : { connectTimeout: timeout, joinTimeout: timeout });
    for (const request of behavior.before ?? []) request.timeout = timeout;
  }
}

/** Adds thresholds that pass once all users have finished. */
function requireCompletion(scenario: Scenario, socketUsers: number): void {
  scenario.thresholds.iterations = `count==${USERS}`;
  if (socketUsers > 0) scenario.thresholds.ws_step_duration = `count==${socketUsers * waitsOf(scenario).length}`;
}

/** Sockets stay open until the load ends, and no fixed duration suits every machine. An error ends the wait too. */
async function stopWhenComplete(harness: SwarmHarness, run: StartedCommand): Promise<void> {
  const canStop = async (): Promise<boolean> => {
    const status = await harness.status(seedFolder(join(harness.folder, 'runs/latest')));
    if (status === null) return run.child.exitCode !== null;
    const counts = status.thresholds.filter(({ expression }) => expression.startsWith('count'));
    const isComplete = counts.length > 0 && counts.every(({ state }) => state === 'pass');
    return isComplete || status.board.groups.some(({ errorsPerS }) => errorsPerS > 0);
  };
  await until('all users have finished', canStop, TIMEOUT_MS);
  run.child.kill('SIGINT');
}

function summaryOf(run: StartedCommand): Summary {
  expect(run.out(), run.err()).toContain('"verdict"');
  return JSON.parse(run.out()) as Summary;
}

for (const { name, application, programs, unique, socketUsers } of VISITS) {
  const prerequisite = needsAll(linux, needs('chromium'), programs);

  describe.skipIf(prerequisite.isMissing)(prerequisite.title(`a recorded visit to ${name}`), { timeout: TIMEOUT_MS }, () => {
    let harness: SwarmHarness;
    let lab: RecordingLab;
    let scenario: Scenario;

    beforeAll(async () => {
      harness = await createSwarmHarness();
      lab = await openRecordingLab(application);
      await lab.record(join(harness.folder, 'visit.har'));
      const imported = await harness.run('new', '--from', 'visit.har');
      expect(imported.code, imported.err()).toBe(0);
      scenario = parse(readFileSync(join(harness.folder, 'visit.yaml'), 'utf8'));
      if (unique !== undefined) makeUnique(scenario, unique);
      liftTimeLimits(scenario);
    }, TIMEOUT_MS);

    afterAll(() => Promise.all([harness?.close(), lab?.close()]));

    function replay(edited: Scenario, ...args: string[]): StartedCommand {
      writeFileSync(join(harness.folder, 'visit.yaml'), stringify(edited));
      return harness.start('run', 'visit.yaml', '--env-file', 'visit.secrets.env', '--json', ...args);
    }

    // A socket's user creates the object that it connects to, but does not use it as the journey does.
    const usedObjects = (): number[] => Object.values(lab.outcome().uses).filter((uses) => uses > 0);

    it('is repeated by each user on an object of its own', async () => {
      const recorded = lab.outcome();
      const loaded = withLoad(scenario, socketUsers, '8m');
      requireCompletion(loaded, socketUsers);
      const run = replay(loaded);
      if (socketUsers > 0) await stopWhenComplete(harness, run);
      const code = await run.ended;

      const summary = summaryOf(run);
      expect(summary.errors.causes).toEqual([]);
      expect(usedObjects()).toEqual(Array(USERS + 1).fill(1));
      await expect.poll(() => lab.outcome().conversations).toBe(recorded.conversations + socketUsers);
      expect(summary.thresholds.filter(({ state }) => state !== 'pass')).toEqual([]);
      if (socketUsers > 0) expect(code).toBe(exitCodeFor(run.out(), EXIT.stoppedByOperator, ['stopped']));
      else expectPassed(code, run.out());
    });

    // This test comes last, because Node-RED locks the account.
    it('fails with a wrong password', async () => {
      const earlier = lab.outcome();
      const run = replay(withLoad(scenario, socketUsers, '3s'), '-e', 'password=wrong-password-1');
      const code = await run.ended;

      expectFailed(code, run.out(), 'threshold-failed');
      const { requests } = summaryOf(run);
      const logins = requests?.rows.filter((row) => row.type === 'http' && row.count > 0 && /^POST .*(login|token)/.test(row.name));
      expect(logins).toMatchObject([{ count: USERS, failed: USERS }]);
      expect(lab.outcome()).toEqual(earlier);
    });
  });
}
