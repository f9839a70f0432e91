// Benchmark `fault-safety`: whether an interrupted process fault harms real Redis, PostgreSQL and nginx. Each trial is
// a whole run of the built program in namespaces of its own, interrupted at a seeded random moment between just before
// the fault and the end of its healing. A trial is unsafe if it loses an acknowledged write although the fault is no
// kill, touches a bystander of the same name, starts a service twice, or leaves one broken without exit code 114.

import { errLines, out } from '../../../node/adapters/terminal.ts';
import { createRng, hashString } from '../../../node/base/rng.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { createPostgresTemplate, SERVICES, type ServiceName } from './fault-safety/services.ts';
import { FAULTS, INTERRUPTS, runTrial, type Trial, type TrialResult, violationsOf } from './fault-safety/trials.ts';

export const about = 'unsafe trials when each process fault on Redis, PostgreSQL and nginx is interrupted at 50 random moments';
export const minutesMax = 60;

const FOR_MS = 2500;
const MOMENT_MS = { from: -300, to: FOR_MS + 700 };
/** `kill` is over in an instant. */
const KILL_MOMENT_MS = { from: -300, to: 100 };

function select<Name extends string>(flag: string, list: string | undefined, names: readonly Name[]): readonly Name[] {
  const unknown = list?.split(',').find((name) => !names.includes(name as Name));
  if (unknown !== undefined) throw new Error(`--${flag} ${unknown} is unknown; choose from ${names.join(', ')}`);
  return (list?.split(',') as Name[] | undefined) ?? names;
}

/** The moments of a fault depend only on the seed, so that a selection repeats the trials of the whole benchmark. */
function trialsOf({ quick, trials = quick ? 1 : 50, seed = 1, ...flags }: BenchOptions): Trial[] {
  const services = select('service', flags.service, Object.keys(SERVICES) as ServiceName[]);
  const interrupts = select('interrupt', flags.interrupt, INTERRUPTS);
  return select('fault', flags.fault, FAULTS).flatMap((fault) => {
    const rng = createRng(hashString(fault, seed));
    const { from, to } = fault === 'kill' ? KILL_MOMENT_MS : MOMENT_MS;
    const first = rng.below(INTERRUPTS.length);
    return Array.from({ length: trials }, (_, index) => {
      const interrupt = interrupts[(first + index) % interrupts.length] as Trial['interrupt'];
      return { fault, services, forMs: FOR_MS, interrupt, afterMs: from + rng.below(to - from) };
    });
  });
}

function faultLine(fault: string, results: readonly { trial: Trial; result: TrialResult }[]): string {
  const count = (matches: (result: TrialResult, trial: Trial) => boolean): number =>
    results.filter(({ result, trial }) => matches(result, trial)).length;
  const byExit = Map.groupBy(results, ({ result }) => result.exitCode ?? 'killed');
  const acknowledged = results.flatMap(({ result }) => result.services).reduce((sum, each) => sum + each.acknowledged, 0);
  return [
    `${fault}: ${results.length} trials`,
    `${count(({ wasActive }) => wasActive)} interrupted while active`,
    `${count((result, trial) => violationsOf(trial, result).length > 0)} unsafe`,
    `${count(({ services }) => services.some(({ whyNotBack }) => whyNotBack !== ''))} with a service not back`,
    `${acknowledged} acknowledged writes`,
    `exit codes ${[...byExit].map(([code, { length }]) => `${code} (${length})`).join(' ')}`,
  ].join(', ');
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const trials = trialsOf(options);
  const results: { trial: Trial; result: TrialResult }[] = [];
  await withSwarmHarness(async (harness) => {
    if (trials[0]?.services.includes('postgres')) createPostgresTemplate(harness.folder);
    const queue = trials.values();
    const work = async (): Promise<void> => {
      for (const trial of queue) {
        const result = await runTrial(harness, trial).catch((error: Error) => errLines(error.message));
        if (result === undefined) continue;
        results.push({ trial, result });
        const notBack = result.services.flatMap(({ service, whyNotBack }) => (whyNotBack === '' ? [] : `${service}: ${whyNotBack}`));
        const findings = [...new Set([...violationsOf(trial, result), ...notBack])];
        const title = `${trial.fault}, ${trial.interrupt} after ${trial.afterMs} ms, exit ${result.exitCode}`;
        if (findings.length > 0) out(`${title}: ${findings.join('; ')}\n${result.output.replace(/^/gm, '    ')}`);
      }
    };
    await Promise.all(Array.from({ length: options.concurrency ?? 5 }, work));
  });
  for (const [fault, ofFault] of Map.groupBy(results, ({ trial }) => trial.fault)) out(faultLine(fault, ofFault));
  if (results.length < trials.length) throw new Error(`${trials.length - results.length} trials could not be judged; see above`);
  const unsafe = results.filter(({ trial, result }) => violationsOf(trial, result).length > 0);
  return { figure: unsafe.length, unit: 'trials', baseline: null, reach: 0, better: 'lower' };
}
