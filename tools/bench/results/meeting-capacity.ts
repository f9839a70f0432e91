// meeting-capacity: measures whether `size --by meetings` gives a repeatable and correct answer on real bridges. Asterisk
// ConfBridge mixes G.711 for SIP callers, and Janus AudioBridge mixes Opus for WebRTC participants. A cgroup limits the
// bridge's CPU, and the generator has other cores, so that it is not the limit.
// Each search and each run gets a newly started bridge. The median of three searches is checked by two ordinary runs, at 80 % and
// at 130 % of it. A search that ends at a limit of the generator has only a lower bound, which fails the benchmark.

import { execFileSync } from 'node:child_process';
import { readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import type { Sizing } from '../../../node/results/explain/capacity/types.ts';
import { type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { createCpuLimit } from '../../lab/cpu-limit.ts';
import { ADMIN_SECRET } from '../../lab/janus/configuration.ts';
import { startJanus } from '../../lab/janus/janus.ts';
import { CONFBRIDGE_MODES, startConfBridge } from '../../lab/mixers/confbridge.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'spread of the meetings that `size` finds on Asterisk and Janus with a CPU limit, checked by runs below and above';
export const minutesMax = 40;

interface RunningBridge {
  readonly pid: number;
  readonly meetings?: object;
  readonly targets?: object;
  readonly members: object;
  stop(): Promise<void>;
}

interface Bridge {
  readonly title: string;
  readonly cores: number;
  /** The bridge must carry about 15 meetings, so that one more or less is well within the allowed spread. */
  readonly meetingSize: number;
  start(): Promise<RunningBridge>;
}

const SEARCH_FLAGS = ['--by', 'meetings', '--from', '8', '--up-to', '48', '--hold', '6s'];
const SEARCH_COUNT = 3;
const SPREAD_PERCENT_MAX = 15;
/** A bridge with many threads would spend its limit in bursts on all cores, which makes the generator late. */
const CORES = { bridge: '0', generator: `1-${availableParallelism() - 1}` };

async function startAsterisk(): Promise<RunningBridge> {
  const { pid, sipPort, stop } = await startConfBridge();
  const call = `sip:${CONFBRIDGE_MODES.healthy.prefix}\${meeting.index}@127.0.0.1`;
  return { pid, stop, members: { type: 'sip', behavior: { server: `sip:127.0.0.1:${sipPort}`, call } } };
}

async function startAudioBridge(): Promise<RunningBridge> {
  const { pid, url, adminUrl, host, stop } = await startJanus();
  const adminCall = (request: object): object => ({
    method: 'POST',
    url: adminUrl,
    json: { janus: 'message_plugin', transaction: 't', admin_secret: ADMIN_SECRET, plugin: 'janus.plugin.audiobridge', request },
  });
  const meetings = {
    provision: { ...adminCall({ request: 'create' }), captures: { room: '$.response.room' } },
    teardown: adminCall({ request: 'destroy', room: '${meeting.room | json}' }),
  };
  const behavior = { janus: { url, plugin: 'audiobridge', room: '${meeting.room}' } };
  return { pid, stop, meetings, targets: { media: `${host}:*` }, members: { type: 'webrtc', behavior } };
}

const BRIDGES: Readonly<Record<string, Bridge>> = {
  asterisk: { title: 'Asterisk ConfBridge', cores: 0.25, meetingSize: 3, start: startAsterisk },
  janus: { title: 'Janus AudioBridge', cores: 0.75, meetingSize: 2, start: startAudioBridge },
};

function scenarioOf({ meetings, targets, members }: RunningBridge, perMeeting: number): object {
  return {
    name: 'meeting-capacity',
    targets,
    meetings: { count: 1, verify: true, ...meetings },
    groups: { members: { ...members, perMeeting, load: { shape: [{ ramp: '100%', over: '6s' }, { hold: '30s' }] } } },
    thresholds: { meeting_heard: 'rate>90%', meeting_delay: 'p(95)<300' },
  };
}

/** Runs a command of the program against a new bridge, and returns its exit code. */
async function runAgainst(
  harness: SwarmHarness,
  { cores, meetingSize, start }: Bridge,
  command: string,
  flags: readonly string[],
): Promise<number | null> {
  const cgroup = createCpuLimit(`quilt-bridge-${process.pid}`, cores);
  if (cgroup === null) throw new Error("the bridge's CPU limit needs cgroup v1");
  let bridge: RunningBridge | undefined;
  try {
    bridge = await start();
    execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', CORES.bridge, String(bridge.pid)]);
    writeFileSync(join(cgroup, 'cgroup.procs'), String(bridge.pid));
    const scenario = harness.writeScenario(JSON.stringify(scenarioOf(bridge, meetingSize)));
    const args = [command, scenario, ...flags, '--nodes', '1', '--run-folder', join(harness.folder, 'runs')];
    const program = harness.start(args, { inside: ['taskset', '--cpu-list', CORES.generator] });
    await program.ended;
    for (const line of program.text().split('\n')) out(line);
    return program.exitCode();
  } finally {
    await bridge?.stop();
    rmdirSync(cgroup);
  }
}

async function search(harness: SwarmHarness, bridge: Bridge): Promise<{ readonly meetings: number; readonly isLimit: boolean }> {
  const exitCode = await runAgainst(harness, bridge, 'size', SEARCH_FLAGS);
  const { carries, limit }: Sizing = JSON.parse(readFileSync(join(harness.folder, 'runs/latest/size.json'), 'utf8'));
  return { meetings: carries?.load ?? 0, isLimit: exitCode === EXIT.pass && limit?.outcome === 'broke' };
}

const verdictText = (exitCode: number | null): string =>
  exitCode === EXIT.pass ? 'passes' : exitCode === EXIT.thresholdFailed ? 'fails' : `has no verdict (exit ${exitCode})`;

/** Returns the spread of the answers in percent, or 100 if a run contradicts them. */
async function measure(harness: SwarmHarness, bridge: Bridge, searchCount: number): Promise<number> {
  const searches = [];
  while (searches.length < searchCount) searches.push(await search(harness, bridge));
  const answers = searches.map(({ meetings }) => meetings);
  const texts = searches.map(({ meetings, isLimit }) => (isLimit ? meetings : `at least ${meetings}`));
  const spread = 100 * (Math.max(...answers) / Math.min(...answers) - 1);
  publish(
    `Meetings of ${bridge.meetingSize} on ${bridge.title} with ${bridge.cores} cores`,
    `${texts.join(', ')}; ${spread.toFixed(0)} % apart`,
  );
  const runAt = async (percent: number): Promise<number | null> => {
    const meetings = Math.round((quantile(answers, 0.5) * percent) / 100);
    const exitCode = await runAgainst(harness, bridge, 'run', ['--meetings', String(meetings), '--quiet']);
    publish(`A run on ${bridge.title} at ${percent} % of the median`, `${verdictText(exitCode)} with ${meetings} meetings`);
    return exitCode;
  };
  const [below, above] = [await runAt(80), await runAt(130)];
  return searches.every(({ isLimit }) => isLimit) && below === EXIT.pass && above === EXIT.thresholdFailed ? spread : 100;
}

export async function bench({ quick, rows = Object.keys(BRIDGES).join(), rounds = SEARCH_COUNT }: BenchOptions): Promise<BenchResult> {
  if (quick) throw new Error('a search has no quick form; use --rows asterisk --rounds 1');
  const bridges = rows.split(',').map((name) => {
    if (!Object.hasOwn(BRIDGES, name)) throw new Error(`there is no row ${name}; use ${Object.keys(BRIDGES).join(' or ')}`);
    return BRIDGES[name]!;
  });
  const spreads: number[] = [];
  await withSwarmHarness(async (harness) => {
    for (const bridge of bridges) spreads.push(await measure(harness, bridge, rounds));
  });
  return { figure: Math.max(...spreads), unit: '%', baseline: null, reach: SPREAD_PERCENT_MAX, better: 'lower' };
}
