// The defects of `planted-causes`, and the rule by which a finding names one. To add a defect, add a row to DEFECTS.
// quilt-swarm is told nothing about a defect: none is one of its faults.

import { APPS, type AppBugs, CREATE_TITLE_INDEX, type HostName, REQUESTS, type RequestName } from '../../../lab/planted/layout.ts';
import type { PlantedSystem } from '../../../lab/planted/system.ts';
import { sleep } from '../../../lab/swarm-harness.ts';
import type { Finding } from '../../shared/scored-runs.ts';

interface Names {
  readonly requests?: readonly RequestName[];
  readonly hosts?: readonly HostName[];
}

export interface Defect {
  /** The load rises to this many users during the whole run. By default, it is constant after 5 s. */
  readonly rampsToUsers?: number;
  /** Seconds after the first request. By default, the defect is there before the load starts. */
  readonly fromS?: number;
  /** By default, the defect is removed after the run. */
  readonly untilS?: number;
  readonly plant: (system: PlantedSystem) => unknown;
  /** A defect in an app needs none, because the apps restart for each run. */
  readonly remove?: (system: PlantedSystem) => unknown;
  /** The first finding must name all of these, and a resource that matches. Its text must match `text`. */
  readonly mustName: Names & { readonly resource?: RegExp; readonly text?: RegExp };
  /** These are affected too. The first finding must not name any other request or host. */
  readonly mayName?: Names;
}

/** Keeps a core busy, and ends by itself with the run. */
const BATCH_JOB = ['timeout', '24', 'sh', '-c', 'while :; do :; done'];
const MIGRATION = 'begin; lock table meetings; select pg_sleep(8); commit';
const LOSS_PERCENT = 8;

/** The receivers drop the packets, because a sender notices a drop in its own firewall and does not count a retransmission. */
const receiversOf = ({ generator, hosts }: PlantedSystem) => [generator, hosts.data];
const lossRules = (sender: string): string => `table ip loss {
  chain input { type filter hook input priority 0; ip saddr ${sender} numgen random mod 100 < ${LOSS_PERCENT} drop; }
}
`;

function setBugsOfAll(system: PlantedSystem, bugs: AppBugs): void {
  for (const app of APPS) system.setBugs(app, bugs);
}

export const DEFECTS: Readonly<Record<string, Defect>> = {
  'memory-leak': {
    plant: (system) => system.setBugs('app1', { leakBytes: 300_000 }),
    mustName: { hosts: ['app1'], resource: /process_memory/ },
  },
  'full-pool': {
    fromS: 20,
    plant: (system) => system.setBugs('app2', { only: 'list', leaksConnection: true }),
    mustName: { hosts: ['app2'], resource: /pool_/ },
    mayName: { requests: REQUESTS },
  },
  'slow-backend': {
    plant: (system) => system.setBugs('app3', { delayMs: 80 }),
    mustName: { hosts: ['app3'] },
    mayName: { requests: REQUESTS },
  },
  'slow-query': {
    fromS: 22,
    plant: (system) => system.sql('drop index meetings_title'),
    remove: (system) => system.sql(CREATE_TITLE_INDEX),
    mustName: { requests: ['search'] },
    mayName: { hosts: ['data'] },
  },
  'dead-broker': {
    fromS: 15,
    // The broker then takes 10 to 17 s to start.
    untilS: 19,
    plant: (system) => system.signal('rabbitmq', 'SIGKILL'),
    remove: (system) => system.restart('rabbitmq'),
    mustName: { requests: ['join'], resource: /rabbitmq/ },
    mayName: { hosts: ['data'] },
  },

  // A model chose the next five after the analysis was written, without reading it, and fixed what they must name before any run.

  // A batch job takes all the CPU time of one host. The lower limit spares the machine that the hosts share.
  'saturated-host': {
    fromS: 20,
    plant({ hosts: { app2 } }) {
      app2.limitCpu(0.2);
      app2.start(BATCH_JOB);
    },
    remove: (system) => system.hosts.app2.limitCpu(),
    mustName: { hosts: ['app2'], resource: /cgroup.*(cpu|throttl)/ },
    mayName: { requests: REQUESTS },
  },
  // A bad cable loses some of the packets that one host sends. Nothing fails, but the tail latency grows.
  'lossy-link': {
    fromS: 18,
    plant: (system) => receiversOf(system).map((host) => host.run(['nft', '-f', '-'], lossRules(system.hosts.app3.address))),
    remove: (system) => receiversOf(system).map((host) => host.run(['nft', 'delete table ip loss'])),
    mustName: { hosts: ['app3'], resource: /retrans/ },
    mayName: { requests: REQUESTS, hosts: ['data'] },
  },
  // Redis reaches its memory limit and refuses writes. Reads still work, so only the request that stores a session fails.
  'full-cache': {
    fromS: 24,
    plant: (system) => system.hosts.data.run(['redis-cli', 'config', 'set', 'maxmemory', '1']),
    remove: (system) => system.hosts.data.run(['redis-cli', 'config', 'set', 'maxmemory', '0']),
    mustName: { requests: ['login'] },
    mayName: { hosts: ['data'] },
  },
  // A migration locks a table for 8 s. The blocked searches fill the pool of every app, and then all requests fail.
  'table-lock': {
    fromS: 18,
    plant: (system) => system.hosts.data.start(['psql', '-h', '127.0.0.1', '-U', 'nobody', '-d', 'postgres', '-c', MIGRATION]),
    mustName: { resource: /pool_|postgres/ },
    mayName: { requests: REQUESTS, hosts: [...APPS, 'data'] },
  },
  // One app is killed and restarts later. Its requests fail until HAProxy's health check takes it out of the rotation.
  'crashed-app': {
    fromS: 16,
    untilS: 28,
    plant: (system) => system.signal('app1', 'SIGKILL'),
    remove: (system) => system.restart('app1'),
    mustName: { hosts: ['app1'] },
    mayName: { requests: REQUESTS },
  },

  // A reviewer, also a model, chose the last five in the same way, with knowledge of only the lab and the scouts' metrics.

  // A canary release breaks one request on one app, and only half of the time. The health check still passes.
  'bad-canary': {
    fromS: 18,
    plant: (system) => system.setBugs('app3', { only: 'join', failureRatio: 0.5 }),
    mustName: { requests: ['join'], hosts: ['app3'] },
  },
  // One app opens a file for each request and never closes it. The run ends before the app reaches its limit.
  'descriptor-leak': {
    plant: (system) => system.setBugs('app2', { leaksFile: true }),
    mustName: { hosts: ['app2'], resource: /process_descriptors/ },
  },
  // A migration renames a column that one query still uses, and is rolled back after 8 s.
  'renamed-column': {
    fromS: 17,
    untilS: 25,
    plant: (system) => system.sql('alter table meetings rename title to subject'),
    remove: (system) => system.sql('alter table meetings rename subject to title'),
    mustName: { requests: ['search'] },
    mayName: { hosts: ['data'] },
  },
  // Redis blocks for 4 s, as during a slow command. Nothing fails, and soon every user waits in a request that needs it.
  'stalled-cache': {
    fromS: 22,
    plant: (system) => system.hosts.data.run(['redis-cli', 'client', 'pause', '4000']),
    mustName: { requests: ['list'] },
    mayName: { requests: ['login'], hosts: [...APPS, 'data'] },
  },
  // A backup takes the CPU time of the data host. All apps suffer alike, and no response header names that host.
  'busy-database': {
    fromS: 20,
    plant({ hosts: { data } }) {
      data.limitCpu(0.2);
      data.start(BATCH_JOB);
    },
    remove: (system) => system.hosts.data.limitCpu(),
    mustName: { hosts: ['data'], resource: /cgroup.*(cpu|throttl)/ },
    mayName: { requests: REQUESTS },
  },

  // The rest come from a trial of the product on another system, where the last four had incomplete or wrong findings. Its
  // missing index is `slow-query`, and its noisy tenant is closest to `busy-database`.

  // Every join locks the same row, so the joins wait for each other.
  'hot-row': {
    fromS: 20,
    plant: (system) => setBugsOfAll(system, { only: 'join', locksRowMs: 100 }),
    mustName: { requests: ['join'], resource: /locks_waiting|pool_/ },
    mayName: { requests: REQUESTS, hosts: [...APPS, 'data'] },
  },
  // All cached pages expire at once, and each miss rebuilds its page in the database.
  'cache-stampede': {
    fromS: 20,
    plant(system) {
      setBugsOfAll(system, { rebuildMs: 900 });
      system.hosts.data.run(['redis-cli', 'flushall']);
    },
    mustName: { requests: ['list'], resource: /cache_|pool_/ },
    mayName: { requests: REQUESTS, hosts: [...APPS, 'data'] },
  },
  // Each request keeps a connection for 250 ms, so the 18 connections of the apps are all in use from about 50 users on.
  'pool-in-ramp': {
    rampsToUsers: 90,
    plant: (system) => setBugsOfAll(system, { holdsConnectionMs: 250 }),
    mustName: { resource: /pool_/, text: /\d users/ },
    mayName: { requests: REQUESTS, hosts: APPS },
  },
  // One app keeps a file open for 3 s after each request, and reaches its limit at about half of the load.
  'descriptors-in-ramp': {
    rampsToUsers: 50,
    plant(system) {
      system.setBugs('app2', { holdsFileMs: 3000 });
      system.limitFiles('app2', 50);
    },
    mustName: { hosts: ['app2'], resource: /process_descriptors/, text: /Too many open files/ },
    mayName: { requests: REQUESTS },
  },
  // One app is drained and restarted, so nothing fails. HAProxy uses it again 7 s later, and it is slow for the first 6 s.
  'slow-after-restart': {
    fromS: 15,
    async plant(system) {
      await system.setInRotation('app2', false);
      await sleep(500);
      await Promise.all([system.restart('app2'), sleep(7000)]);
      system.setBugs('app2', { delayMs: 300 });
      await system.setInRotation('app2', true);
      await sleep(6000);
      system.setBugs('app2', {});
    },
    mustName: { hosts: ['app2'], resource: /process_restarts/ },
    mayName: { requests: REQUESTS },
  },
  // One app stops for 0.9 s every 12 s. It counts and logs each pause. The database has nothing to do with it.
  'periodic-pauses': {
    fromS: 10,
    async plant(system) {
      for (const waitMs of [0, 12_000, 12_000]) {
        await sleep(waitMs);
        system.setBugs('app1', { pausesOnceMs: 900 });
      }
    },
    mustName: { hosts: ['app1'], resource: /gc_pause/, text: /full GC/ },
    mayName: { requests: REQUESTS },
  },
};

/** Returns what is wrong with the findings of a run, which is healthy if it has no defect. */
export function mistakesOf([first]: readonly Finding[], defect: Defect | undefined): string[] {
  if (defect === undefined) return first === undefined ? [] : ['a healthy run has a finding'];
  if (first === undefined) return ['there is no finding'];
  const { mustName, mayName } = defect;
  const mistakes = (['requests', 'hosts'] as const).flatMap((kind) => {
    const required: readonly string[] = mustName[kind] ?? [];
    const allowed = [...required, ...(mayName?.[kind] ?? [])];
    return [
      ...required.filter((name) => !first[kind].includes(name)).map((name) => `${name} is not named`),
      ...first[kind].filter((name) => !allowed.includes(name)).map((name) => `${name} is wrongly named`),
    ];
  });
  const { resource, text } = mustName;
  if (resource !== undefined && !first.resources.some((name) => resource.test(name))) mistakes.push(`no resource matches ${resource}`);
  if (text !== undefined && !text.test(first.text)) mistakes.push(`the text does not match ${text}`);
  return mistakes;
}
