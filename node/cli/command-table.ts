// The table of CLI commands, and their groups in the help. Each is a file in node/cli/commands/ that is loaded on demand,
// to keep startup fast. `completion` is not listed because it reads this table; main.ts adds it.

import type { Command } from 'commander';
import { runCommand } from '../app/finish.ts';

export interface CommandEntry {
  readonly about: string;
  readonly load: () => Promise<CommandModule>;
}

export interface CommandModule {
  /** Replaces the default of `runCommandModule`, for a command that must see its arguments first. */
  readonly run?: (argv: readonly string[]) => Promise<number>;
  /** Returns the command's definition without running it. */
  readonly command: () => Command;
}

/** Resolves to the exit code. */
export const runCommandModule = ({ run, command }: CommandModule, argv: readonly string[]): Promise<number> =>
  run?.(argv) ?? runCommand(command(), argv);

export const commandTable: Readonly<Record<string, CommandEntry>> = {
  run: { about: 'run a load test on this machine', load: () => import('./commands/run.ts') },
  demo: { about: 'run a short test against a built-in service', load: () => import('./commands/demo.ts') },
  join: { about: 'add this machine to a swarm, before or during a run', load: () => import('./commands/join.ts') },
  scout: { about: 'monitor a host under test and inject faults on it', load: () => import('./commands/scout.ts') },
  agent: { about: 'enroll this host, so that it starts a scout for every run', load: () => import('./commands/agent.ts') },
  hosts: { about: 'add, list or revoke enrolled hosts', load: () => import('./commands/hosts.ts') },
  seed: { about: 'start a swarm and print the ticket for joining it', load: () => import('./commands/seed.ts') },
  status: { about: 'show the status of a swarm', load: () => import('./commands/status.ts') },
  logs: { about: "search the logs of a run's servers and nodes, or follow a running node's log", load: () => import('./commands/logs.ts') },
  stop: { about: 'stop a run gracefully', load: () => import('./commands/stop.ts') },
  scale: { about: 'change the number of virtual users during a run', load: () => import('./commands/scale.ts') },
  break: { about: 'inject a fault during a run', load: () => import('./commands/break.ts') },
  heal: { about: 'undo injected faults', load: () => import('./commands/heal.ts') },
  plan: { about: 'preview how the load would be distributed', load: () => import('./commands/plan.ts') },
  validate: { about: 'check scenario files for errors', load: () => import('./commands/validate.ts') },
  new: { about: 'create a scenario from a template or a recording', load: () => import('./commands/new.ts') },
  report: { about: 'print the summary of a run and write its HTML report', load: () => import('./commands/report.ts') },
  examples: { about: 'list, show or export the example sessions of a run', load: () => import('./commands/examples.ts') },
  compare: { about: 'compare runs and detect regressions', load: () => import('./commands/compare.ts') },
  trend: { about: 'find the builds at which results changed', load: () => import('./commands/trend.ts') },
  size: { about: 'find the highest load that passes the thresholds', load: () => import('./commands/size.ts') },
  baseline: { about: 'save, list or remove baselines for comparisons', load: () => import('./commands/baseline.ts') },
  launch: { about: 'run a load test on temporary cloud instances', load: () => import('./commands/launch.ts') },
  reap: { about: 'terminate cloud instances left over from launch', load: () => import('./commands/reap.ts') },
  bundle: { about: 'create a self-contained archive for other machines', load: () => import('./commands/bundle.ts') },
  console: { about: 'serve the web console to start and watch runs', load: () => import('./commands/console.ts') },
  target: { about: 'start a mock conferencing service to test against', load: () => import('./commands/target.ts') },
  prices: { about: 'show cloud instance prices and their age', load: () => import('./commands/prices.ts') },
  doctor: { about: 'check this machine for missing programs and limits', load: () => import('./commands/doctor.ts') },
};

/** Groups the commands by task, for the top-level --help. */
const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Getting started:': ['demo', 'run', 'new', 'target', 'doctor'],
  'Prepare a test:': ['validate', 'plan'],
  'Watch and control a run:': ['console', 'status', 'logs', 'scale', 'stop'],
  'Analyze performance:': ['report', 'examples', 'compare', 'baseline', 'trend', 'size'],
  'Run on many machines:': ['seed', 'join', 'bundle', 'launch', 'reap', 'prices'],
  'Monitor hosts and inject faults:': ['scout', 'agent', 'hosts', 'break', 'heal'],
};

export const OTHER_COMMANDS_HEADING = 'Other commands:';

/** Returns the heading of each command, in the order of the help. */
export function commandHeadings(names: readonly string[]): Map<string, string> {
  const headings = new Map<string, string>();
  for (const [heading, members] of Object.entries(COMMAND_GROUPS))
    for (const name of members) if (names.includes(name)) headings.set(name, heading);
  for (const name of names) if (!headings.has(name)) headings.set(name, OTHER_COMMANDS_HEADING);
  return headings;
}
