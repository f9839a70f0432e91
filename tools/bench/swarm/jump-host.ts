// Launches with default settings on SSH hosts behind a jump host, over a link with a round trip of 60 ms. All servers are real
// sshd with default limits, in network namespaces, and their logs count the logins. It needs root.
//
// - `hosts`: 32 hosts pass the checks and verify the bundle, with at most two logins each. Ctrl-C then ends the launch.
// - `new-address`: the laptop is offline for a second during the load, and returns with a new address. The run passes, and its
//   count is the target's.
// - `outage`: the same after 6 s offline, with the old address.
// - `slow-link`: four hosts share an uplink of 2 Mbit/s. None logs in again during 30 s of copying, and Ctrl-C then ends the
//   launch within 20 s, without a timeout and with nothing left on the hosts.
//
// `--commit REF` also runs each round with that commit, as the baseline.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { readJson } from '../../../node/app/report/run-metadata.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { ip } from '../../lab/network.ts';
import { kill, sleep, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { installCommit, installCurrent } from '../shared/installation.ts';
import { selectRows } from '../shared/select-rows.ts';
import { type Site, type SiteInit, withLaunch } from './jump-host/site.ts';

export const about = 'launches on SSH hosts behind a jump host that fail: with 32 hosts, a new address, an outage or a slow link';
export const minutesMax = 40;

const LOGINS_MAX = 2;
const STEP_MS_MAX = 400_000;
const SLOW_COPY_MS = 30_000;
const INTERRUPT_S_MAX = 20;
/** The load outlasts the time for which a swarm waits for its coordinator. */
const SMALL_SITE: SiteInit = { hostCount: 2, loadS: 25 };

interface Trial {
  readonly isOk: boolean;
  readonly facts: Readonly<Record<string, unknown>>;
}

interface Row extends SiteInit {
  readonly rounds: number;
  readonly observe: (site: Site) => Promise<Trial>;
}

const secondsSince = (startMs: number): number => Math.round((monotonicNowMs() - startMs) / 100) / 10;

/** Resolves to false if the launcher ends first. */
async function reaches({ launcher }: Site, description: string, condition: () => boolean): Promise<boolean> {
  await until(description, () => condition() || !launcher.isRunning() || null, [], STEP_MS_MAX, 250);
  return condition();
}

const launcherEnded = (site: Site): Promise<boolean> => reaches(site, 'the launcher has ended', () => !site.launcher.isRunning());

async function interrupt(site: Site) {
  const startMs = monotonicNowMs();
  if (site.launcher.isRunning()) kill(site.launcher.pid, 'SIGINT');
  await launcherEnded(site);
  return { interruptS: secondsSince(startMs), leftOnHosts: site.bootLogs().length, loginsMax: Math.max(...site.logins()) };
}

async function copyToAll(site: Site): Promise<Trial> {
  const copies = (): number => site.bootLogs().filter((log) => log.includes('bundle downloaded and verified')).length;
  const isCopied = await reaches(site, 'all hosts have the bundle', () => copies() === site.logins().length);
  const copiedS = secondsSince(site.launcher.startedAtMs);
  const facts = { isCopied, copiedS, ...(await interrupt(site)), throttlings: site.throttlings() };
  return { isOk: isCopied && facts.loginsMax <= LOGINS_MAX, facts };
}

async function copySlowly(site: Site): Promise<Trial> {
  const isCopying = await reaches(site, 'all hosts copy the bundle', site.isCopying);
  await sleep(SLOW_COPY_MS);
  const hasKeptLogins = site.logins().every((count) => count === 1);
  const facts = { isCopying, hasKeptLogins, ...(await interrupt(site)), hasTimeout: site.launcher.text().includes('no response') };
  const isClean = facts.interruptS <= INTERRUPT_S_MAX && facts.leftOnHosts === 0 && !facts.hasTimeout;
  return { isOk: isCopying && hasKeptLogins && isClean, facts };
}

const runThrough =
  (disturb: (site: Site) => Promise<void>) =>
  async (site: Site): Promise<Trial> => {
    const hasStarted = await reaches(site, 'the load runs', () => site.requestCount() > 20);
    if (hasStarted) await disturb(site);
    await launcherEnded(site);
    const facts = {
      exitCode: site.launcher.exitCode(),
      reported: readJson<Summary>(site.summaryPath)?.requests?.rows.find(({ name }) => name === 'load')?.count,
      received: site.requestCount(),
      loginsMax: Math.max(...site.logins()),
    };
    return { isOk: hasStarted && facts.exitCode === 0 && facts.reported === facts.received, facts };
  };

async function changeAddress({ laptop }: Site): Promise<void> {
  const subnet = laptop.address.replace(/\d+$/, '');
  ip(laptop, 'address flush dev eth0');
  await sleep(1000);
  ip(laptop, `address add ${subnet}200/24 dev eth0`, `route replace default via ${subnet}1`);
}

async function dropPackets({ laptop }: Site): Promise<void> {
  laptop.run(['nft', '-f', '-'], 'table inet lab {\nchain input { type filter hook input priority 0; iifname eth0 drop; }\n}\n');
  await sleep(6000);
  laptop.run(['nft', 'delete table inet lab']);
}

const ROWS: Readonly<Record<string, Row>> = {
  hosts: { hostCount: 32, loadS: 25, rounds: 5, observe: copyToAll },
  'new-address': { ...SMALL_SITE, rounds: 5, observe: runThrough(changeAddress) },
  outage: { ...SMALL_SITE, rounds: 1, observe: runThrough(dropPackets) },
  'slow-link': { hostCount: 4, uplinkBps: 2e6, loadS: 25, rounds: 1, observe: copySlowly },
};

export async function bench({
  quick,
  rows = quick ? 'new-address' : undefined,
  rounds = quick ? 1 : undefined,
  commit,
}: BenchOptions): Promise<BenchResult> {
  const selected = selectRows(ROWS, rows);
  const [figure = 0, baseline = null] = await withSwarmHarness(async (harness) => {
    const builds = [installCurrent(harness), ...(commit === undefined ? [] : [installCommit(harness, commit)])];
    const failures: number[] = [];
    for (const build of builds) {
      let failed = 0;
      for (const [name, row] of selected) {
        const roundCount = rounds ?? row.rounds;
        let passed = 0;
        for (let round = 1; round <= roundCount; round++)
          await withLaunch(harness, build, row, async (site) => {
            const { isOk, facts } = await row.observe(site);
            out(`${name}, ${build.name}, round ${round}: ${isOk ? 'passed' : 'FAILED'} ${JSON.stringify(facts)}`);
            if (isOk) passed += 1;
            else out(site.launcher.text().slice(-2000));
          });
        publish(`${name}, ${build.name}`, `${passed} of ${roundCount} pass`);
        failed += roundCount - passed;
      }
      failures.push(failed);
    }
    return failures;
  });
  return { figure, unit: 'launches', baseline, reach: 0, better: 'lower' };
}
