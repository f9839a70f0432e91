// Compares the bandwidth that `plan` estimates for the shipped scenarios with the counters of a network interface, in each direction.
// Each scenario runs against the built-in target across a veth pair, with all of its groups at their peak and without its faults.
// Segmentation offload is off, because it hides headers and acknowledgments from the counters. Each row has two estimates: with the
// sizes that a user would state with --assume, which give the result, and with the defaults. Requires root and iproute2.
// `hybrid-meeting` needs a real bridge and `selenium` a browser, so they are left out.

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import type { GroupDemand } from '../../../node/app/launch/demand.ts';
import { type Traffic, totalTraffic } from '../../../node/plan/traffic.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type HarnessProcess, kill, rootPath, type SwarmHarness, sleep, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type BridgeNetwork, openBridgeNetwork } from '../shared/bridge-network.ts';
import { selectRows } from '../shared/select-rows.ts';

export const about = 'the bandwidth that `plan` estimates for the shipped scenarios, against interface counters';

const DEVIATION_PERCENT_MAX = 20;
const SHAPE = [{ ramp: '100%', over: '2s' }, { hold: '1h' }];
/** With the seconds until the first row of progress, this covers the ramp, the joins, and the first buffer of a player. */
const SETTLE_MS = 2000;
const MEASURE_MS = 12_000;
const [TARGET, GENERATOR] = [0, 1];
const TARGET_FLAGS = ['--port', '8080', '--sip-port', '5060', '--h323-port', '1720', '--gatekeeper-port', '1719'];

interface Row {
  /** Scales the load down. */
  readonly variables?: Readonly<Record<string, number>>;
  /** Replacements in the scenario's text, which mostly shorten its cycles to fit into the measurement. */
  readonly edits?: Readonly<Record<string, string>>;
  /** The values for --assume: `data_received` of an earlier run divided by its responses or messages, or what curl or the stream shows. */
  readonly sizes?: string;
  /** Why the received rate is shown but left out of the result. */
  readonly receivedNote?: string;
}

const ROWS: Readonly<Record<string, Row>> = {
  'bad-wifi': { variables: { callers: 20 }, sizes: 'bitrate=432kbit' },
  board: { sizes: 'editors.message=85B editors.receivers=10 askers.response=1250B askers.message=60B' },
  bridge: {
    variables: { callers: 20 },
    edits: { '[10s, 60s]': '[1s, 3s]', '  pause: 5s': '', "'8000'": 'echo' },
    receivedNote: 'the target echoes, so unlike a bridge it sends nothing to a muted caller',
  },
  'call-storm': { variables: { callers: 30 }, edits: { "'8000'": 'echo' } },
  churn: { sizes: 'message=57B response=288B' },
  conference: { variables: { meetings: 2 } },
  demo: { variables: { meetings: 4 }, sizes: 'bitrate=432kbit message=109B response=314B visitors.response=389B' },
  'mixed-rooms': { variables: { meetings: 3 }, edits: { '[2s, 6s]': '[500ms, 1500ms]', 'content: 10s': 'content: 2500ms' } },
  'outage-day': { variables: { meetings: 5 }, sizes: 'response=586B' },
  'rush-hour': { variables: { meetings: 20 }, sizes: 'message=96B response=1008B' },
  sfu: { variables: { rooms: 2 } },
  shop: { edits: { 'iterations: 50': '' }, sizes: 'response=292B' },
  'slow-dependency': { edits: { ':18080': ':8080' }, sizes: 'response=301B' },
  smoke: { sizes: 'message=93B response=372B' },
  soak: { sizes: 'message=86B response=1588B' },
  spike: { variables: { burst: 40 }, sizes: 'burst.response=203B regulars.response=236B' },
  'video-bridge': { variables: { phones: 8 }, edits: { 'pictures: moving': '' } },
  webcast: { variables: { viewers: 30 }, sizes: 'bitrate=3Mbit' },
  webinar: { variables: { viewers: 8 } },
  'zone-loss': { variables: { meetings: 5 }, sizes: 'response=586B' },
};

interface Lab {
  readonly swarm: SwarmHarness;
  readonly network: BridgeNetwork;
}

/** Returns the path of a copy that holds its peak. */
function writeSteadyScenario({ swarm, network }: Lab, name: string, { variables = {}, edits = {} }: Row): string {
  const shipped = readFileSync(join(rootPath, 'scenarios', `${name}.yaml`), 'utf8').replaceAll('127.0.0.1', network.hubAddress);
  const text = Object.entries(edits).reduce((edited, [from, to]) => edited.replaceAll(from, to), shipped);
  const scenario = parse(text);
  for (const key of ['thresholds', 'faults', 'steady', 'steadyWindow', 'scouts', 'deadline']) delete scenario[key];
  for (const [variable, value] of Object.entries(variables)) scenario.variables[variable].default = value;
  for (const group of Object.values<{ load: object }>(scenario.groups)) group.load = { ...group.load, shape: SHAPE };
  const path = join(swarm.folder, `${name}.yaml`);
  writeFileSync(path, stringify(scenario));
  return path;
}

async function plannedTraffic({ swarm }: Lab, file: string, sizes?: string): Promise<Traffic> {
  const command = swarm.start(['plan', file, '--json', ...(sizes?.split(' ').flatMap((size) => ['--assume', size]) ?? [])]);
  await command.ended;
  const json = /^\{.*/m.exec(command.text())?.[0];
  if (json === undefined) throw new Error(`plan failed:\n${command.text()}`);
  const { demand }: { demand: GroupDemand[] } = JSON.parse(json);
  return totalTraffic(...demand);
}

function ipInside({ network }: Lab, machine: number, ...args: string[]): string {
  const [program = '', ...prefix] = network.inside(machine);
  return execFileSync(program, [...prefix, 'ip', ...args], { encoding: 'utf8' });
}

function readCounters(lab: Lab): { sentBytes: number; receivedBytes: number; atMs: number } {
  const [{ stats64 }] = JSON.parse(ipInside(lab, GENERATOR, '-json', '-stats', 'link', 'show', 'net'));
  return { sentBytes: stats64.tx.bytes, receivedBytes: stats64.rx.bytes, atMs: monotonicNowMs() };
}

async function stop(command: HarnessProcess): Promise<void> {
  kill(command.pid, 'SIGINT');
  await command.ended;
}

async function measuredTraffic(lab: Lab, file: string): Promise<Traffic> {
  const { swarm, network } = lab;
  const target = swarm.start(['target', '--host', network.hubAddress, ...TARGET_FLAGS], { inside: network.inside(TARGET) });
  await until('the target listens', () => (target.text().includes(':8080') ? true : null), [target]);
  const run = swarm.start(['run', file, '--nodes', '1', '--workers', '1'], { inside: network.inside(GENERATOR) });
  await until('the first row of progress', () => (/^\d\d:\d\d /m.test(run.text()) ? true : null), [target, run]);
  await sleep(SETTLE_MS);
  const before = readCounters(lab);
  await sleep(MEASURE_MS);
  const after = readCounters(lab);
  if (!run.isRunning()) throw new Error(`the run ended early:\n${run.text()}`);
  await stop(run);
  await stop(target);
  const bpsOf = (key: 'sentBytes' | 'receivedBytes'): number => (8000 * (after[key] - before[key])) / (after.atMs - before.atMs);
  return { sentBps: bpsOf('sentBytes'), receivedBps: bpsOf('receivedBytes') };
}

/** Returns the larger of the two deviations, in percent. */
async function compareRow(lab: Lab, name: string, row: Row): Promise<number> {
  const file = writeSteadyScenario(lab, name, row);
  const [stated, byDefault] = await Promise.all([plannedTraffic(lab, file, row.sizes), plannedTraffic(lab, file)]);
  const measured = await measuredTraffic(lab, file);
  const deviations = (['sentBps', 'receivedBps'] as const).map((key) => {
    const percentOf = (planned: Traffic): number => 100 * (planned[key] / measured[key] - 1);
    const textOf = (planned: Traffic): string => `${Math.round(planned[key] / 1000)} kbit/s (${percentOf(planned).toFixed(0)} %)`;
    const title = `${name}, ${key === 'sentBps' ? 'sent' : 'received'}: counted ${Math.round(measured[key] / 1000)} kbit/s`;
    publish(title, textOf(stated), `with defaults: ${textOf(byDefault)}`, (stated[key] / measured[key]).toFixed(2));
    if (key === 'sentBps' || row.receivedNote === undefined) return Math.abs(percentOf(stated));
    out(`  not counted: ${row.receivedNote}`);
    return 0;
  });
  return Math.max(...deviations);
}

export const bench = ({ quick, rows = quick ? 'smoke' : undefined }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (swarm) => {
    const selected = selectRows(ROWS, rows);
    cpSync(join(rootPath, 'scenarios/shop-customers.csv'), join(swarm.folder, 'shop-customers.csv'));
    const lab = { swarm, network: openBridgeNetwork(1) };
    try {
      ipInside(lab, GENERATOR, 'link', 'set', 'net', 'gso_max_segs', '1');
      for (const device of ['hub', 'port1']) ipInside(lab, TARGET, 'link', 'set', device, 'gso_max_segs', '1');
      let figure = 0;
      for (const [name, row] of selected) figure = Math.max(figure, await compareRow(lab, name, row));
      return { figure, unit: '% deviation', baseline: null, reach: DEVIATION_PERCENT_MAX, better: 'lower' };
    } finally {
      lab.network.close();
    }
  });
