// A seed and three load nodes run under `reelect` in six network layouts: open, 1:1 NAT, one shared NAT, a mixture of
// both, IPv6 only, and a firewall that admits connections only to the seed. In each, every role is lost in turn. A trial
// passes if the whole load continues at the target, or if the seed warned before the load. In a run that continues, `stop`
// must end the load within 5 s, the teardown must run once, and every node must exit.
//
// `--rows LAYOUT:ROLE,...` selects trials.

import { out } from '../../../node/adapters/terminal.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type LayoutName, NETWORK_LAYOUTS } from '../../lab/network-layouts.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { ROLES, type Role, runTrial, type TrialResult } from './any-node/trial.ts';

export const about =
  'real nodes behind NAT and firewalls: trials in which the loss of one machine ends the run without a warning, or defeats stop';

interface Trial {
  readonly name: string;
  readonly layout: LayoutName;
  readonly role: Role;
}

const STOP_MS_MAX = 5000;
const LAYOUTS = Object.keys(NETWORK_LAYOUTS) as LayoutName[];
const TRIALS = LAYOUTS.flatMap((layout) => ROLES.map((role): Trial => ({ name: `${layout}:${role}`, layout, role })));

function trialNamed(name: string): Trial {
  const trial = TRIALS.find((each) => each.name === name);
  if (trial === undefined) throw new Error(`'${name}' is not LAYOUT:ROLE (layouts: ${LAYOUTS.join(', ')}; roles: ${ROLES.join(', ')})`);
  return trial;
}

function hasPassed({ hasSurvived, wasWarned, stop, teardowns, nodesLeftRunning }: TrialResult): boolean {
  if (nodesLeftRunning > 0 || !(hasSurvived || wasWarned)) return false;
  return stop === null || (stop.exitCode === 0 && stop.loadEndedAfterMs <= STOP_MS_MAX && teardowns === 1);
}

async function runAndPrint(harness: SwarmHarness, { name, layout, role }: Trial): Promise<TrialResult | null> {
  const result = await runTrial(harness, layout, role);
  if (result === null) {
    out(`${name}: no node has this role`);
    return null;
  }
  const { output, ...facts } = result;
  out(`${name}: ${hasPassed(result) ? 'passed' : 'FAILED'} ${JSON.stringify(facts)}`);
  if (!hasPassed(result)) out(output);
  return result;
}

export async function bench({ quick, rows = quick ? 'mixed:seed' : undefined, concurrency = 3 }: BenchOptions): Promise<BenchResult> {
  const trials = rows?.split(',').map(trialNamed) ?? TRIALS;
  const limit = limitConcurrency(concurrency);
  const outcomes = await withSwarmHarness((harness) => Promise.all(trials.map((trial) => limit(() => runAndPrint(harness, trial)))));
  const results = outcomes.filter((result) => result !== null);
  const countOf = (condition: (result: TrialResult) => boolean): number => results.filter(condition).length;
  const failures = countOf((result) => !hasPassed(result));
  const survivals = countOf(({ hasSurvived }) => hasSurvived);
  const announcedEnds = countOf(({ hasSurvived, wasWarned }) => !hasSurvived && wasWarned);
  const warnedLayouts = new Set(trials.filter((_, index) => outcomes[index]?.wasWarned).map(({ layout }) => layout));
  const stopMsMax = Math.max(...results.map(({ stop }) => stop?.loadEndedAfterMs ?? 0));
  publish('Trials that fail', `${failures} of ${results.length}`);
  publish('Runs that survive the loss; that end after a warning', `${survivals}; ${announcedEnds}`);
  publish('Layouts with a warning', [...warnedLayouts].join(', ') || 'None');
  publish('Longest time from starting `stop` to the last request', amount(stopMsMax / 1000, 's'));
  return { figure: failures, unit: 'trials', baseline: null, reach: 0, better: 'lower' };
}
