// The realistic journey of `peers`: users log in over HTTPS, keep a cookie and a token, and check a compressed JSON response
// of 17 kB, with a think time of 1 s after each request. The CPU time covers every process from start to exit.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../../node/adapters/terminal.ts';
import { EXIT } from '../../../../node/base/errors.ts';
import { type SwarmHarness, withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { type Contender, interleave } from '../../media/harness/rounds.ts';
import { type Installation, installCurrent } from '../../shared/installation.ts';
import { measureK6 } from '../regression/measure-k6.ts';
import { describeRun, type MeasuredRun, measureRun } from '../regression/measure-run.ts';
import { startWebTarget, type Target } from '../regression/targets.ts';
import { JOURNEY, plannedCountOf, type Workload } from '../regression/workloads.ts';
import type { Row } from './table.ts';

export const ONE_MINUTE: Workload = { ...JOURNEY, holdS: 55 };
const GOAL = 2;

/** The long ramp spreads the TLS handshakes, which would otherwise decide the result. */
const ON_ONE_CORE: Workload = { ...JOURNEY, rampS: 20, holdS: 15, isPinned: true };
const USERS_MAX = 8000;
const USERS_STEP = 500;
const SUSTAINED_FRACTION_MIN = 0.97;

const SCRIPT = `export default async function (user) {
  const { token } = (await user.fetch('/login', { json: { user: user.index } })).json();
  await user.sleep('1s');
  const items = await user.fetch('/items.json', { headers: { 'accept-encoding': 'gzip', authorization: 'Bearer ' + token } });
  user.check(items, { id: (response) => response.json('$.items[5].id') === 5 });
  await user.sleep('1s');
}`;

export const k6ScriptOf = (url: string): string => `import http from 'k6/http';
import { check, sleep } from 'k6';
export default function () {
  const token = http.post('${url}/login', JSON.stringify({ user: __VU })).json('token');
  sleep(1);
  const items = http.get('${url}/items.json', { headers: { 'accept-encoding': 'gzip', authorization: 'Bearer ' + token } });
  check(items, { id: (response) => response.json('items.5.id') === 5 });
  sleep(1);
}`;

interface JourneyLab {
  readonly harness: SwarmHarness;
  readonly build: Installation;
  readonly target: Required<Target>;
}

const withJourneyLab = (measure: (lab: JourneyLab) => Promise<Row[]>): Promise<Row[]> =>
  withSwarmHarness(async (harness) => {
    const build = installCurrent(harness);
    const target = await startWebTarget(harness);
    return measure({ harness, build, target }).finally(target.stop);
  });

const contenderOf = (name: string, measure: () => Promise<MeasuredRun>): Contender => ({
  name,
  async run() {
    const run = await measure();
    return { figure: run.delivered / run.cpuS, words: describeRun(run, ['cpuS', 'memoryMb']) };
  },
});

export const journeyRows = (rounds: number): Promise<Row[]> =>
  withJourneyLab(async ({ harness, build, target }) => {
    const file = './journey.js';
    writeFileSync(join(harness.folder, file), SCRIPT);
    const scripted: Workload = { ...ONE_MINUTE, type: 'script', behavior: (baseUrl) => ({ file, baseUrl, insecureTls: true }) };
    const contenders = [
      contenderOf('YAML', () => measureRun(harness, build, ONE_MINUTE, target)),
      contenderOf('k6', () => measureK6(harness, ONE_MINUTE, target, k6ScriptOf(target.url))),
      contenderOf('script', () => measureRun(harness, build, scripted, target)),
    ];
    const [yaml = [], k6 = [], script = []] = await interleave(contenders, rounds, '');
    const peer = { name: 'k6', values: k6 };
    return [
      { work: 'Requests of a journey per CPU-second, in YAML', ours: yaml, peer, goal: GOAL },
      { work: 'Requests of a journey per CPU-second, as a script', ours: script, peer, goal: GOAL },
    ];
  });

/** A load is sustained if the run passes without a late second, and the users keep their pace. */
async function isSustained({ harness, build, target }: JourneyLab, users: number): Promise<boolean> {
  const workload = { ...ON_ONE_CORE, endpoints: users };
  try {
    const run = await measureRun(harness, build, workload, target, ['QUILT_STRICT_TAINT=1']);
    out(`  ${users} users: ${run.delivered} requests, ${describeRun(run, ['cpuS', 'medianMs'])}`);
    return run.exitCode === EXIT.pass && run.delivered >= SUSTAINED_FRACTION_MIN * plannedCountOf(workload);
  } catch (error) {
    out(`  ${users} users: ${(error as Error).message.split('\n')[0]}`);
    return false;
  }
}

async function searchSustainedUsers(lab: JourneyLab): Promise<number> {
  let sustained = 0;
  let tooMany = USERS_MAX;
  while (tooMany - sustained > USERS_STEP) {
    const users = (sustained + tooMany) / 2;
    if (await isSustained(lab, users)) sustained = users;
    else tooMany = users;
  }
  if (sustained === 0) throw new Error(`one core did not sustain ${USERS_STEP} users`);
  return sustained;
}

export const journeyUsersRows = (rounds: number): Promise<Row[]> =>
  withJourneyLab(async (lab) => {
    const ours: number[] = [];
    while (ours.length < rounds) ours.push(await searchSustainedUsers(lab));
    return [{ work: 'Users of the YAML journey that one core sustains', ours, peer: null, goal: null }];
  });
