// meeting-faults: runs meetings with packet loss, split rooms, hum, stalled processes and unusual members. Each state runs on two
// nodes, against its own Asterisk ConfBridge, Janus VideoRoom or SIP bridge of the lab. The scenarios have no thresholds. A broken
// run must exit with 99 and report the cause of its state. A healthy run must report no error and exit with 0, unless its generator
// was stalled, which may taint it. Only wrong verdicts are listed by name. `--rows` selects states by name. It needs root.

import { readFileSync } from 'node:fs';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { createHum } from '../../lab/audio-filters.ts';
import { startJanus } from '../../lab/janus/janus.ts';
import { CONFBRIDGE_MODES, CONFBRIDGE_RTP_PORTS, startConfBridge } from '../../lab/mixers/confbridge.ts';
import { dropDatagrams } from '../../lab/nft-loss.ts';
import { startSipBridge } from '../../lab/sip-bridge/sip-bridge.ts';
import { kill, type SwarmHarness, sleep, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type Judgment, reportVerdict } from '../shared/report-verdict.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';
import { selectRows } from '../shared/select-rows.ts';
import { MEETING_STATES, type MeetingState, type Members } from './meetings/states.ts';

export const about = 'correct verdicts on meetings with lossy networks, split rooms, stalls and unusual members';
export const minutesMax = 25;

const CALL_SECONDS = 24;
const ROOM = 4_000;
/** The calls have been running for some seconds by then. */
const DISTURBANCE_DELAY_MS = 12_000;
const STALL_INTERVAL_MS = 2_000;
const STALLS_MS = { 'bridge stalls': [400], 'worker stalls': [200, 300, 500, 800] };

interface Bridge {
  readonly pid?: number;
  readonly targets?: object;
  groupOf(members: Members, room: number): { type: string; behavior: object };
  stop(): Promise<void>;
}

const sipGroup = (port: number, number: string | number): ReturnType<Bridge['groupOf']> => ({
  type: 'sip',
  behavior: { server: `sip:127.0.0.1:${port}`, call: `sip:${number}@127.0.0.1` },
});

async function startBridge({ to, count }: Members): Promise<Bridge> {
  if (to === 'humming bridge') {
    const bridge = await startSipBridge();
    bridge.addRoom(ROOM, { codec: 'VP8', size: count, filter: createHum() });
    return { groupOf: () => sipGroup(bridge.port, ROOM), stop: bridge.stop };
  }
  if (to === 'VideoRoom') {
    const { url, host, admin, stop } = await startJanus();
    for (const room of [ROOM, ROOM + 1])
      await admin({ janus: 'message_plugin', plugin: 'janus.plugin.videoroom', request: { request: 'create', room, publishers: 20 } });
    const groupOf: Bridge['groupOf'] = (_, room) => ({ type: 'webrtc', behavior: { janus: { url, plugin: 'videoroom', room } } });
    return { targets: { janus: `${host}:*` }, groupOf, stop };
  }
  const { pid, sipPort, stop } = await startConfBridge();
  const prefixOf = ({ to: mode }: Members): string => CONFBRIDGE_MODES[mode as keyof typeof CONFBRIDGE_MODES].prefix;
  return { pid, groupOf: (members, room) => sipGroup(sipPort, `${prefixOf(members)}${room}`), stop };
}

function scenarioOf({ name, groups, verify = true, seconds = CALL_SECONDS }: MeetingState, bridge: Bridge): object {
  const load = { shape: [{ ramp: '100%', over: '2s' }, { hold: `${seconds}s` }] };
  const entries = groups.map((members, index) => {
    const { type, behavior } = bridge.groupOf(members, ROOM + Number(members.isAstray === true));
    return [`members${index}`, { type, perMeeting: members.count, load, behavior: { ...behavior, ...members.behavior }, ...members.group }];
  });
  return { name, targets: bridge.targets, meetings: { count: 1, verify }, groups: Object.fromEntries(entries) };
}

const isWorker = (pid: number): boolean => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('worker.mjs');

async function disturb({ disturbance }: MeetingState, bridge: Bridge, harness: SwarmHarness, ended: AbortSignal): Promise<void> {
  if (disturbance === undefined) return;
  await sleep(DISTURBANCE_DELAY_MS);
  const pid = disturbance === 'worker stalls' ? harness.pids().find(isWorker) : bridge.pid;
  if (pid === undefined) throw new Error(`there is no process for "${disturbance}"`);
  if (disturbance === 'bridge crashes') return kill(pid);
  const stallsMs = STALLS_MS[disturbance];
  for (let index = 0; !ended.aborted; index++) {
    const stallMs = stallsMs[index % stallsMs.length] as number;
    kill(pid, 'SIGSTOP');
    await sleep(stallMs);
    kill(pid, 'SIGCONT');
    await sleep(STALL_INTERVAL_MS - stallMs);
  }
}

async function runState(state: MeetingState, harness: SwarmHarness): Promise<Summary> {
  const bridge = await startBridge(state.groups[0] as Members);
  const ended = new AbortController();
  const losses = (state.loss ?? []).map(({ percent, end, match }) => dropDatagrams(CONFBRIDGE_RTP_PORTS.join('-'), percent, end, match));
  try {
    const run = runOnTwoNodes(harness, scenarioOf(state, bridge)).finally(() => ended.abort());
    const [summary] = await Promise.all([run, disturb(state, bridge, harness, ended.signal)]);
    return summary;
  } finally {
    for (const loss of losses) loss.stop();
    await bridge.stop();
  }
}

function judge({ cause, disturbance, groups }: MeetingState, summary: Summary): Judgment {
  const { verdict, errors, conversation } = summary;
  const causes = [...new Set(errors.causes.map((error) => error.cause))];
  const verified = sum(conversation?.groups.map((row) => row.verified) ?? []);
  const outcome = `exit ${verdict.exitCode}: ${causes.join(', ') || 'no errors'}; ${verified} listeners verified`;
  if (cause !== null) return { isCorrect: verdict.exitCode === EXIT.thresholdFailed && causes.includes(cause), outcome };
  // A stalled generator taints the run, which must be the only reason that it gives.
  const hasPassed = disturbance === undefined ? verdict.exitCode === EXIT.pass : verdict.reasons.every(({ level }) => level !== 'fail');
  // A single member has nobody to hear.
  const hasEvidence = verified > 0 || sum(groups.map(({ count }) => count)) === 1;
  return { isCorrect: hasPassed && hasEvidence && causes.length === 0, outcome };
}

export async function bench({ quick, rows }: BenchOptions): Promise<BenchResult> {
  const statesByName = Object.fromEntries(MEETING_STATES.map((state) => [state.name, state]));
  const selection = rows ?? (quick ? 'video-loss' : undefined);
  const states = selectRows(statesByName, selection).map(([, state]) => state);
  return withSwarmHarness(async (harness) => {
    let correct = 0;
    for (const state of states) {
      const summary = await runState(state, harness);
      const judgment = judge(state, summary);
      reportVerdict(state.name, judgment, summary);
      if (judgment.isCorrect) correct++;
    }
    publish('Networks, rooms, stalls and unusual members with the right verdict and cause', `${correct} of ${states.length}`);
    return { figure: correct, unit: 'correct verdicts', baseline: null, reach: states.length, better: 'higher' };
  });
}
