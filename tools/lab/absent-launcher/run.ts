// Launches on SSH hosts under `reelect`, and lets the launcher sleep, die or change its address in each phase. The operator must
// end up with the complete report, whose count is the target's own, and nothing may be left on the hosts. It needs root.
//
// Arguments select trials as EVENT:PHASE. `--verbose` prints the commands' output for passing trials too.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { readJson } from '../../../node/app/report/run-metadata.ts';
import { PHASES } from '../../../node/core/messages.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { ip, openNetwork } from '../network.ts';
import { type HarnessProcess, kill, type SwarmHarness, sleep, statusOf, until, withSwarmHarness } from '../swarm-harness.ts';
import { openSite, type Site } from './site.ts';

const STEP_MS_MAX = 360_000;
/** A swarm cannot form without its seed, so a sleep in that phase cannot last until the end of the run. */
const NAP_MS = 20_000;
const LOAD_S = { usual: 12, untilReaped: 300 };

interface Trial {
  readonly site: Site;
  readonly launcher: HarnessProcess;
  readonly phase: string;
}

async function ended(command: HarnessProcess): Promise<HarnessProcess> {
  await until('the command has ended', () => !command.isRunning() || null, [command], STEP_MS_MAX);
  return command;
}

const instancesEnded = (site: Site): Promise<boolean> =>
  until('the instances have ended', () => site.instanceGroups().length === 0 || null, [], STEP_MS_MAX, 500);

/** Each resolves to the further commands that the operator ran. */
const EVENTS: Record<string, (trial: Trial) => Promise<HarnessProcess[]>> = {
  async sleep({ site, launcher, phase }) {
    kill(launcher.pid, 'SIGSTOP');
    ip(site.laptop, 'link set eth0 down');
    await (phase === 'forming' ? sleep(NAP_MS) : instancesEnded(site));
    ip(site.laptop, 'link set eth0 up');
    kill(launcher.pid, 'SIGCONT');
    return [];
  },
  async kill({ site, launcher, phase }) {
    kill(launcher.pid);
    if (phase !== 'forming') await instancesEnded(site);
    return [await ended(site.start('reap', '--all'))];
  },
  async move({ site }) {
    ip(site.laptop, 'address flush dev eth0');
    await sleep(1000);
    ip(site.laptop, 'address add 10.77.0.200/24 dev eth0');
    return [];
  },
  /** `reap` stops a run whose nodes it cannot dial. */
  async private({ site, launcher }) {
    kill(launcher.pid);
    const rule = 'type filter hook output priority 0; tcp flags syn / syn,ack tcp dport != 22 drop;';
    site.laptop.run(['nft', '-f', '-'], `table inet lab {\nchain output { ${rule} }\n}\n`);
    await sleep(NAP_MS);
    return [await ended(site.start('reap', '--all'))];
  },
  /** All instances hang, so the launcher must end with a partial report. */
  async hang({ site }) {
    for (const group of site.instanceGroups()) kill(-group, 'SIGSTOP');
    return [];
  },
};

const TRIALS = [
  ...['sleep', 'kill', 'move'].flatMap((event) => PHASES.map((phase) => `${event}:${phase}`)),
  'private:running',
  'hang:running',
];

async function isInPhase({ site, phase }: Trial): Promise<boolean> {
  const status = await statusOf(join(site.runFolder, 'nodes/seed'));
  if (status?.phase !== phase) return false;
  if (phase === 'forming') return status.nodes.length > 1;
  if (phase === 'claiming') return site.requestsTo('/setup') > 0;
  return phase !== 'running' || site.requestsTo('/load') > 20;
}

function factsOf(site: Site) {
  const summary = readJson<Summary>(join(site.runFolder, 'summary.json'));
  return {
    end: summary?.run.end,
    isPartial: summary?.verdict.isPartial === true,
    isSwarmReport: summary !== null && summary.run.madeAloneBy === undefined,
    reported: summary?.requests?.rows.find(({ name }) => name === 'load')?.count ?? 0,
    received: site.requestsTo('/load'),
    setups: site.requestsTo('/setup'),
    teardowns: site.requestsTo('/teardown'),
    leftOnHosts: site.instanceFolders().length,
  };
}

function hasPassed(name: string, facts: ReturnType<typeof factsOf>): boolean {
  if (facts.leftOnHosts > 0) return false;
  if (name === 'hang:running') return facts.isPartial;
  if (name === 'kill:forming') return facts.received === 0 && facts.setups === 0;
  const end = name === 'private:running' ? 'stopped' : 'completed';
  return facts.isSwarmReport && !facts.isPartial && facts.end === end && facts.reported === facts.received && facts.teardowns === 1;
}

async function runTrial(harness: SwarmHarness, name: string, isVerbose: boolean): Promise<boolean> {
  const [event = '', phase = ''] = name.split(':');
  const network = await openNetwork();
  const site = await openSite(harness, network, event === 'private' ? LOAD_S.untilReaped : LOAD_S.usual);
  try {
    const launcher = site.start('launch', 'absent.yaml', '--on', 'ssh:pool:c1=3', '--on-coordinator-loss', 'reelect');
    const trial = { site, launcher, phase };
    await until(`the run is ${phase}`, async () => (await isInPhase(trial)) || null, [launcher], STEP_MS_MAX);
    const voters = (await statusOf(join(site.runFolder, 'nodes/seed')))?.nodes.filter(({ voter }) => voter).length;
    const commands = [launcher, ...((await EVENTS[event]?.(trial)) ?? [])];
    await ended(launcher);
    const facts = factsOf(site);
    const isOk = hasPassed(name, facts);
    out(
      `${name}: ${isOk ? 'passed' : 'FAILED'} ${JSON.stringify({ voters, ...facts, exitCodes: commands.map((each) => each.exitCode()) })}`,
    );
    if (!isOk || isVerbose) for (const command of commands) out(command.text());
    return isOk;
  } catch (error) {
    out(`${name}: FAILED ${(error as Error).message}`);
    return false;
  } finally {
    site.close();
    network.close();
  }
}

const args = process.argv.slice(2);
const selected = args.filter((arg) => arg !== '--verbose');
const unknown = selected.find((name) => !TRIALS.includes(name));
if (unknown !== undefined) throw new Error(`'${unknown}' is not one of ${TRIALS.join(', ')}`);
await withSwarmHarness(async (harness) => {
  for (const name of selected.length > 0 ? selected : TRIALS)
    if (!(await runTrial(harness, name, args.includes('--verbose')))) process.exitCode = 1;
});
