// The two runs of one repetition. Each records its measurements as it goes and throws at the first expectation that fails.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { EXIT } from '../../../../node/base/errors.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { kill, sleep, statusOf } from '../../../lab/swarm-harness.ts';
import type { History } from './history.ts';
import { type Member, REQUEST_NAME, type WanSwarm } from './swarm.ts';
import { publicAddressOf } from './wan.ts';

export type RecordMs = (label: string, ms: number) => void;

export const IMPAIRMENT = { type: 'impair', roundTripMs: 300, loss: 0.01 } as const;
const STALLS = [
  ['pause', 3],
  ['pause', 8],
  ['disconnect', 3],
  ['disconnect', 8],
] as const;
const AWAY_MS = 60_000;
const REPORT_MS_MAX = 30_000;
/** An endpoint sends a request every half second, so a longer gap from a whole node means lost load. */
const LOAD_GAP_MS_MAX = 2000;
/** Time after which a stall would have ended the run: an election, the coordinator timeout and a margin. */
const VERDICT_MS = 18_000;
const BETWEEN_STALLS_MS = 3000;
/** Long enough for every lease of the killed coordinator to expire while the load runs. */
const REELECT_HOLD_S = 25;
const WAIT_MS_MAX = 120_000;
/** Far above the traffic of a small running swarm, and far below that of a backlog. */
const QUIET_BYTES_PER_S = 200_000;
const QUIET_SECONDS = 4;
const HISTORY_MS_MAX = 300_000;

function expectThat(isTrue: boolean, message: string): void {
  if (!isTrue) throw new Error(message);
}

async function timeOf(work: Promise<unknown>): Promise<number> {
  const startMs = monotonicNowMs();
  await work;
  return monotonicNowMs() - startMs;
}

async function expectLoad(swarm: WanSwarm, record: RecordMs, during: string, isOver = false): Promise<void> {
  const gapMs = await swarm.loadGapMs(isOver);
  record(`longest gap in the load, ${during}`, gapMs);
  expectThat(gapMs <= LOAD_GAP_MS_MAX, `a node sent no load for ${Math.round(gapMs)} ms (${during})`);
}

function expectCompleteReport({ integrity }: Summary, windowsMin: number): void {
  // A node that starts with a spool reports that its previous incarnation may have left a partial window.
  const gaps = integrity.gaps.filter(({ isPart }) => isPart !== true);
  expectThat(gaps.length === 0, `the report has gaps: ${JSON.stringify(gaps)}`);
  expectThat(integrity.windows >= windowsMin, `the report has ${integrity.windows} of at least ${windowsMin} windows`);
}

function expectHistoryOnce({ requests }: Summary, history: History): void {
  const rows = requests?.rows.filter(({ name, type }) => type === 'http' && name !== REQUEST_NAME) ?? [];
  const count = rows.reduce((sum, row) => sum + row.count, 0);
  expectThat(count === history.requests, `the report counts ${count} of the history's ${history.requests} requests`);
}

async function expectExits(swarm: WanSwarm, members: readonly Member[], code: number): Promise<void> {
  await swarm.until('the nodes exit', () => members.every(({ process }) => !process.isRunning()) || null, WAIT_MS_MAX);
  const codes = members.map(({ process }) => process.exitCode());
  expectThat(
    codes.every((exitCode) => exitCode === code),
    `the exit codes are ${codes.join(', ')} instead of ${code}`,
  );
}

/** Hours of windows would really have been sent over hours, so they are delivered before the network is impaired. */
async function untilHistoryIsDelivered(swarm: WanSwarm, { folders, windowsPerNode }: History): Promise<void> {
  const hasHistory = async ({ folder }: Member): Promise<boolean> => {
    const nodes = (await statusOf(folder))?.nodes ?? [];
    return nodes.filter(({ health }) => (health?.errors ?? 0) >= windowsPerNode).length === folders.length;
  };
  let [previousBytes, quietSeconds] = [0, 0];
  const isDelivered = async (): Promise<true | null> => {
    await sleep(1000);
    const { forwardedBytes } = await swarm.wan.send({ type: 'state' });
    quietSeconds = forwardedBytes - previousBytes < QUIET_BYTES_PER_S ? quietSeconds + 1 : 0;
    previousBytes = forwardedBytes;
    return (quietSeconds >= QUIET_SECONDS && (await Promise.all(swarm.voters.map(hasHistory))).every(Boolean)) || null;
  };
  await swarm.until('every voter has the history', isDelivered, HISTORY_MS_MAX, swarm.members);
}

/** Simulates a laptop that sleeps and wakes up in another network. */
async function sendOperatorAway(swarm: WanSwarm, record: RecordMs): Promise<void> {
  const { operator, wan, members, loadNodes } = swarm;
  await wan.send({ type: 'move', host: operator.host, publicAddress: publicAddressOf(members.length) });
  await Promise.all([swarm.disconnect(operator, AWAY_MS), swarm.pause(operator, AWAY_MS)]);
  record('operator back in the swarm after waking', await timeOf(swarm.coordinator([operator, ...loadNodes], WAIT_MS_MAX)));
}

async function stallCoordinators(swarm: WanSwarm, record: RecordMs): Promise<void> {
  const instances = swarm.members.slice(1);
  for (const [fault, seconds] of STALLS) {
    await sleep(BETWEEN_STALLS_MS);
    await swarm[fault](await swarm.coordinator(instances, WAIT_MS_MAX), seconds * 1000);
    record(`all nodes agree again after a ${fault} of ${seconds} s`, await timeOf(swarm.coordinator(instances, WAIT_MS_MAX)));
  }
  await sleep(VERDICT_MS - STALLS[3][1] * 1000);
}

/** The default policy: the run survives four stalls while the operator is away, and ends when its coordinator is killed. */
export async function runWithTerminate(swarm: WanSwarm, record: RecordMs, history: History, hasStalls: boolean): Promise<void> {
  await swarm.start();
  record('history delivered to every voter', await timeOf(untilHistoryIsDelivered(swarm, history)));
  await swarm.wan.send(IMPAIRMENT);
  if (hasStalls) await Promise.all([sendOperatorAway(swarm, record), stallCoordinators(swarm, record)]);
  const killed = await swarm.coordinator(swarm.members, WAIT_MS_MAX);
  await expectLoad(swarm, record, 'stalls');
  await swarm.destroy(killed);
  const killedAtMs = monotonicNowMs();
  const report = await swarm.until('the operator has the report', () => swarm.report(), WAIT_MS_MAX);
  const reportMs = monotonicNowMs() - killedAtMs;
  record('from the kill to the report under terminate', reportMs);
  expectThat(report.run.end === 'coordinator-lost', `the run ended as ${report.run.end}`);
  expectCompleteReport(report, history.folders.length * history.windowsPerNode);
  expectHistoryOnce(report, history);
  // The raw windows follow the report, and would take minutes on this network.
  if (swarm.operator.process.isRunning()) kill(swarm.operator.process.pid);
  const survivors = swarm.members.slice(1).filter((member) => member !== killed);
  await expectExits(swarm, survivors, EXIT.quorumLost);
  record('from the kill until every node has exited', monotonicNowMs() - killedAtMs);
  expectThat(reportMs <= REPORT_MS_MAX, `the report took ${Math.round(reportMs)} ms`);
}

/** The swarm forms on the impaired network, loses its coordinator, and passes. */
export async function runWithReelect(swarm: WanSwarm, record: RecordMs): Promise<void> {
  await swarm.wan.send(IMPAIRMENT);
  record('from the first process to the load', await timeOf(swarm.start(REELECT_HOLD_S)));
  const killed = await swarm.coordinator(swarm.members, WAIT_MS_MAX);
  await swarm.destroy(killed);
  const survivors = swarm.members.filter((member) => member !== killed);
  const hasSuccessor = async (): Promise<true | null> => (await swarm.coordinator(survivors, WAIT_MS_MAX)) !== killed || null;
  record('from the kill until all nodes follow a successor', await timeOf(swarm.until('a successor leads', hasSuccessor, WAIT_MS_MAX)));
  await sleep(VERDICT_MS / 2);
  await expectLoad(swarm, record, 'reelect');
  const report = await swarm.until('the operator has the report', () => swarm.report(), WAIT_MS_MAX);
  await expectLoad(swarm, record, 'reelect', true);
  expectThat(report.run.end === 'completed', `the run ended as ${report.run.end}`);
  expectCompleteReport(report, REELECT_HOLD_S * swarm.loadNodes.length);
  await expectExits(swarm, survivors.slice(1), EXIT.pass);
}
