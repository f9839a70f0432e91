// Benchmark `fault-residue`: what remains on a host two seconds after its scout was killed with -9. Real scouts, each
// in a network namespace with its own processes, inject five overlapping faults: flap, pause, descriptors, restart and
// a slow command. Each scout is killed at a random time between just before the first fault and the end of the last.
// Residue is any difference in rule set, processes, limits or files, a running watchdog, or a journal entry; the
// baseline is the number of hosts that had an active fault at the kill.

import { spawn } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { createRng } from '../../../node/base/rng.ts';
import { findProcesses, isProcessStopped, readTextOrEmpty, softFileLimitOf } from '../../../node/faults/scout/processes.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type LabHost, openNetwork } from '../../lab/network.ts';
import { startScoutedSwarm } from '../../lab/scouted-swarm.ts';
import { kill, type SwarmHarness, sleep, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'hosts with fault residue 2 s after their scout was killed with -9, at 50 random times during faults';

const HOSTS = 5;
const HEAL_MS_MAX = 2000;
/** Measured from when a scout receives the first fault, which is two seconds before it starts. */
const KILL_MS = { from: 1000, to: 5500 };

const SCENARIO = `name: fault-residue
groups:
  visitors:
    type: http
    load: { endpoints: 1, shape: [{ step: 1, for: 30s }] }
    behavior: { think: 1s, requests: [{ url: 'http://127.0.0.1:8080/' }] }
scouts: ${HOSTS}
faults:
  flapping: { at: 3s, for: 3500ms, pick: all, flap: { down: 500ms, up: 500ms } }
  paused: { at: 3300ms, for: 2s, pick: all, pause: mixer }
  short: { at: 3600ms, for: 2s, pick: all, descriptors: mixer }
  away: { at: 3900ms, for: 1s, pick: all, restart: store }
  switched: { at: 4200ms, for: 2s, pick: all, command: switch-off }
`;

async function killOne(harness: SwarmHarness, host: LabHost, name: string, ticket: string, afterMs: number) {
  const pathOf = (suffix: string): string => join(harness.folder, `${name}-${suffix}`);
  // Their command lines contain the harness's folder, so they are killed with the harness.
  const service = (suffix: string) => ({
    pattern: `^tail -F ${pathOf(suffix).replace(/\W/g, '\\$&')}$`,
    start: ['tail', '-F', pathOf(suffix)],
  });
  const processes = { mixer: service('mixer'), store: service('store') };
  const commands = { 'switch-off': { run: ['sh', '-c', 'sleep 0.5; touch "$0"', pathOf('off')], undo: ['rm', '-f', pathOf('off')] } };
  const allow = { faults: 'all', processes: 'all', ports: 'all', peers: 'all', commands, maxConcurrent: 5 };
  writeFileSync(pathOf('scout.yaml'), JSON.stringify({ labels: { host: name }, processes, allow }));
  for (const suffix of Object.keys(processes)) spawn('tail', ['-F', pathOf(suffix)], { stdio: 'ignore' }).unref();
  host.run(['nft', 'add table inet theirs']);
  const state = (): string =>
    JSON.stringify([
      host.run(['nft', '-a', 'list', 'ruleset']),
      Object.values(processes).map((each) => findProcesses(each).map((found) => [isProcessStopped(found), softFileLimitOf(found.pid)])),
      existsSync(pathOf('off')),
    ]);
  const flags = ['--allow', pathOf('scout.yaml'), '--data', pathOf('data'), '--journal', pathOf('journal')];
  const scout = harness.start(['scout', ...flags], { ticket, inside: host.inside });
  await until(`${name} receives a fault`, () => scout.text().includes('injecting ') || null, [scout], 60_000);
  const before = state();
  await sleep(afterMs);
  const wasBroken = state() !== before;
  kill(scout.pid);
  await sleep(HEAL_MS_MAX);
  if (scout.text().includes('refused')) throw new Error(`not all faults were injected:\n${scout.text()}`);
  const watchdogs = harness.pids().filter((pid) => readTextOrEmpty(`/proc/${pid}/cmdline`).includes(pathOf('journal')));
  const residue = [...[state()].filter((after) => after !== before), ...watchdogs, ...globSync(join(pathOf('journal'), 'quilt_*'))];
  if (residue.length > 0) out(`killed after ${afterMs} ms; residue: ${residue.join(' ')}`);
  return { wasBroken, isLeft: residue.length > 0 };
}

async function killSwarm(harness: SwarmHarness, killDelaysMs: readonly number[]) {
  const network = await openNetwork();
  try {
    const hosts = new Map<LabHost, number>();
    for (const afterMs of killDelaysMs) hosts.set(await network.addHost(), afterMs);
    const target = harness.start(['target', '--port', '8080', '--sip', 'off'], network.hub);
    await until('the target listens', () => target.text().includes('"ready"') || null, [target]);
    const { ticket } = await startScoutedSwarm(harness, network.hub, [], ['--scenario', harness.writeScenario(SCENARIO), '--quiet']);
    return await Promise.all([...hosts].map(([host, afterMs]) => killOne(harness, host, `host-${host.pid}`, ticket, afterMs)));
  } finally {
    network.close();
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const rng = createRng(1);
  const kills: { wasBroken: boolean; isLeft: boolean }[] = [];
  await withSwarmHarness(async (harness) => {
    while (kills.length < (quick ? HOSTS : 50)) {
      const killDelaysMs = Array.from({ length: HOSTS }, () => KILL_MS.from + rng.below(KILL_MS.to - KILL_MS.from));
      kills.push(...(await killSwarm({ ...harness, folder: mkdtempSync(join(harness.folder, 'swarm-')) }, killDelaysMs)));
      for (const pid of harness.pids()) kill(pid);
    }
  });
  const baseline = kills.filter(({ wasBroken }) => wasBroken).length;
  const figure = kills.filter(({ isLeft }) => isLeft).length;
  publish('Hosts with any change left after `kill -9` of their scout', `${figure} of ${kills.length}`, `${baseline} had an active fault`);
  return { figure, unit: 'hosts', baseline, reach: 0, better: 'lower' };
}
