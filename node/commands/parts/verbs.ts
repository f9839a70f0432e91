// The verbs of the command line, each a file in node/commands/ that is loaded only when it is asked for: start-up pays for
// nothing else. `completion` is not among them, because it reads this table; main.ts adds it.

import type { Command } from 'commander';

export interface Verb {
  readonly about: string;
  readonly load: () => Promise<VerbModule>;
}

export interface VerbModule {
  /** Resolves to the exit code. */
  readonly run: (argv: readonly string[]) => Promise<number>;
  /** Its flags and arguments, for who wants to know them without running it. */
  readonly command: () => Command;
}

export const verbs: Readonly<Record<string, Verb>> = {
  run: { about: 'run a scenario with a local swarm', load: () => import('../run.ts') },
  join: { about: 'join a swarm with a ticket, also while its load runs', load: () => import('../join.ts') },
  scout: { about: 'measure a host under test, and break there what it allows', load: () => import('../scout.ts') },
  seed: { about: 'make a swarm, print its ticket and serve as its first node', load: () => import('../seed.ts') },
  status: { about: 'show what a swarm is doing', load: () => import('../status.ts') },
  logs: { about: "show the last lines of any node's log", load: () => import('../logs.ts') },
  stop: { about: 'drain and end a run', load: () => import('../stop.ts') },
  scale: { about: 'run more or fewer endpoints from now on', load: () => import('../scale.ts') },
  break: { about: 'break something on purpose while the load runs', load: () => import('../break.ts') },
  heal: { about: 'end faults now, or clear what they left on this host', load: () => import('../heal.ts') },
  plan: { about: 'show what would run where, without running', load: () => import('../plan.ts') },
  validate: { about: 'check scenario files, all problems at once', load: () => import('../validate.ts') },
  new: { about: 'write a scenario to start from, or make one of a recording', load: () => import('../new.ts') },
  report: { about: "show a run's summary, made again from its windows", load: () => import('../report.ts') },
  compare: { about: 'show what changed between two runs', load: () => import('../compare.ts') },
  launch: { about: 'rent machines, run a scenario on them, and end them', load: () => import('../launch.ts') },
  reap: { about: 'end the machines that launches left behind', load: () => import('../reap.ts') },
  bundle: { about: 'pack the program for machines that have nothing yet', load: () => import('../bundle.ts') },
  console: { about: 'the web page: watch a swarm, or pick, plan and run scenarios here', load: () => import('../console.ts') },
  target: { about: 'serve a small conference service to try scenarios on', load: () => import('../target.ts') },
  prices: { about: 'show what machines cost, and how old the prices are', load: () => import('../prices.ts') },
  doctor: { about: 'list what this machine has, lacks, and what that costs', load: () => import('../doctor.ts') },
};
