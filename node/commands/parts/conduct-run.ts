// A run from its order to its exit code, the same for `run`, `seed` and `launch`: the signed manifest, the live board,
// the console, keys and signals while it lasts, the end of the nodes that were made for it, and the summary. What comes
// before, the machines and the swarm on them, is the verbs' own.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import { type ExitName, exitWords } from '../../base/errors.ts';
import type { Order, Phase } from '../../core/messages.ts';
import { permitOf } from '../../goblin/book.ts';
import type { Summary } from '../../report/summary-types.ts';
import type { RuntimeClock } from '../../runtime/components.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import type { StatusView } from '../../runtime/node-status.ts';
import { RUN_FILES, writeSummaryTo } from '../../runtime/run-folder.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';
import type { Seed } from './compose-seed.ts';
import { startLiveBoard, wantsColor } from './live-board.ts';
import { openNodeConsole } from './node-console.ts';
import { makeManifest, makeRunId, sign } from './operator.ts';
import { summaryOutputs } from './outputs.ts';
import type { PreparedRun } from './prepare-run.ts';
import { rebuildReport } from './rebuild-report.ts';
import type { RunFlags } from './run-flags.ts';
import { listenToRunKeys } from './run-keys.ts';
import { showSummary, summaryText } from './run-report.ts';
import { leaveOnSignals, onSignals } from './signals.ts';

export const STILL_UPLOADING = 'the run is over and its artifacts are being uploaded; press Ctrl-C again to skip the rest';

/** Nodes that this process has made for the run, and ends with it. */
export interface MadeNodes {
  /** How long after "stop now" this node waits for the run's end before it leaves without. */
  readonly stopMsMax: number;
  /**
   * Called when this node has left, with how far the run came and how often it was interrupted; resolves when all are
   * gone. The summary does not wait for it.
   */
  end(run: { readonly phase: Phase; readonly interrupts: number }): Promise<void>;
  /** Once the run is waited for: `say` tells something beside the board, `giveUp` ends a wait that is in vain. */
  watch?(say: (text: string) => void, giveUp: (why: NodeExit) => void): void;
  /** Called before `end`, where this node can leave a run that goes on without it: how the run itself ended. */
  resolveEnd?(left: NodeExit): Promise<NodeExit & { readonly summary?: Summary }>;
  /** Before they are told of the run: its bundle need not be sent to who can read it here. */
  share?(bundleHash: string): void;
  /**
   * Told of every interrupt, before anything else is done about it: `end`, also one that goes on already, takes no
   * longer than somebody waits. `hasLeft`: this node is gone, and `end` is all that is waited for.
   */
  interrupted(interrupts: number, hasLeft: boolean): void;
  /** A SIGTERM, which is followed by a kill where jobs are cancelled, drains for this long; left out: as Ctrl-C does. */
  readonly drainMsOfTerm?: number;
}

export interface ConductInit {
  readonly seed: Seed;
  /** Null: a swarm without a run. */
  readonly prepared: PreparedRun | null;
  /** Where the operator's key is. */
  readonly folder: string;
  readonly flags: RunFlags & { readonly maxCost?: number };
  /** Of machines that are marked with it already. */
  readonly runId?: string;
  /** Null: the others are somebody else's machines, and standard output belongs to the ticket. */
  readonly made: MadeNodes | null;
}

/** Resolves when everything is over and told. */
export async function conductRun({ seed, prepared, folder, flags, runId = makeRunId(), made }: ConductInit): Promise<ExitName> {
  const { node, swarm } = seed;
  const give = (order: Order): void => node.order(sign(swarm.swarmId, swarm.operator, order));
  if (prepared !== null) {
    const { scenario, plan, takeBundle } = prepared;
    const bundleHash = node.putBundle(takeBundle());
    made?.share?.(bundleHash);
    const manifest = makeManifest({
      runId,
      scenario,
      plan,
      bundleHash,
      onNodeLoss: flags.onNodeLoss ?? scenario.policies.onNodeLoss,
      onCoordinatorLoss: flags.onCoordinatorLoss ?? scenario.policies.onCoordinatorLoss,
      wallMsMax: flags.maxWall ?? scenario.deadlineMs,
      costUsdMax: flags.maxCost,
    });
    // Before the manifest: who has that has them all.
    for (const fault of scenario.timetable?.faults ?? []) give({ order: 'fault', runId, fault: permitOf(fault) });
    give({ order: 'manifest', manifest });
  }
  const color = wantsColor(flags.color);
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  const isPlain = flags.json === true || made === null;
  const board = flags.quiet ? null : startLiveBoard({ clock, color, plain: isPlain, status: () => askStatus(seed) });
  const say = (text: string): void => (board === null ? err(text) : board.print(text));

  made?.watch?.(say, ({ exit, message }) => node.signal('now', { exit, reason: message, graceMsMax: 0 }));
  const stopping = prepared === null ? null : stopper({ node, runId, give, say, after: clock.after, made });
  if (stopping === null) leaveOnSignals(node);
  else if (made === null) onSignals(seedStopper(node, stopping, say));
  else
    onSignals((name) => {
      stopping.again();
      const { drainMsOfTerm } = made;
      if (name !== 'SIGTERM' || drainMsOfTerm === undefined || stopping.count() > 1) return;
      clock.after(drainMsOfTerm, () => {
        if (stopping.count() === 1) stopping.again();
      });
    });
  const stopKeys =
    made === null || stopping === null
      ? null
      : listenToRunKeys({ runId, give, status: () => node.status(), interrupt: stopping.again, say });
  const closeConsole = await openNodeConsole(flags, { folder, canSteer: true, say });

  const left = await seed.exited;
  stopping?.left();
  board?.stop();
  stopKeys?.();
  const ended: NodeExit & { readonly summary?: Summary } = (await made?.resolveEnd?.(left)) ?? left;
  const { exit, message } = ended;
  const tell = async (): Promise<void> => {
    await closeConsole();
    if (prepared === null) return err(`left: ${message} (${exitWords(exit)})`);
    const summary = ended.summary ?? node.report()?.summary ?? (await madeAgain(folder));
    showSummary(summary, message, { json: flags.json === true, color, mode: flags.summaryMode });
    if (summary !== null) writeOut(summary, flags);
  };
  // What costs money ends first, and however long that takes, the result is there.
  await Promise.all([made?.end({ phase: node.status().phase, interrupts: stopping?.count() ?? 0 }), tell()]);
  return exit;
}

function writeOut(summary: Summary, flags: RunFlags): void {
  for (const output of summaryOutputs(flags)) {
    try {
      output(summary);
    } catch (error) {
      err(`the result could not be written: ${(error as Error).message}`);
    }
  }
}

/** Another node coordinated and left before its report was here; what it merged is in the folder all the same. */
async function madeAgain(folder: string): Promise<Summary | null> {
  if (!existsSync(join(folder, RUN_FILES.facts))) return null;
  const rebuilt = await rebuildReport(folder);
  if (!rebuilt.ok) return null;
  const { summary } = rebuilt.value;
  writeSummaryTo(folder, summary, summaryText(summary));
  return summary;
}

/** Ctrl-C is a person who wants the run to end; other signals are about this machine, and the run can do without it. */
function seedStopper(node: NodeProcess, stopping: Stopper, say: (text: string) => void): (name: string) => void {
  let isLeaving = false;
  return (name) => {
    if (isLeaving) return node.signal('now');
    isLeaving = name !== 'SIGINT' && stopping.count() === 0 && handsOver(node, say);
    if (!isLeaving) stopping.again();
  };
}

/**
 * A seed whose machine goes, or whose terminal was closed, leaves the run to the others, when they are enough to elect
 * a coordinator: false when not.
 */
function handsOver(node: NodeProcess, say: (text: string) => void): boolean {
  const { nodes, phase, node: self } = node.status();
  if (phase !== 'claiming' && phase !== 'running') return false;
  const voters = nodes.filter(({ voter }) => voter);
  const others = voters.filter((each) => each.state === 'live' && each.node !== self);
  if (others.length <= voters.length / 2) return false;
  say('leaving: the run goes on without this node, and any other can be asked for its status');
  node.signal('leave');
  return true;
}

interface StopperInit {
  readonly node: NodeProcess;
  readonly runId: string;
  readonly give: (order: Order) => void;
  readonly say: (text: string) => void;
  readonly after: RuntimeClock['after'];
  readonly made: MadeNodes | null;
}

interface Stopper {
  again(): void;
  count(): number;
  /** This node has left; the others may still be sending their evidence. */
  left(): void;
}

/** How long a seed that was told to stop now waits for the others. */
const STOP_MS_MAX = 5_000;

/** Once: drain. Twice: stop now. Three times: this node leaves, and nobody is asked any more. */
function stopper({ node, runId, give, say, after, made }: StopperInit): Stopper {
  let count = 0;
  let hasLeft = false;
  const again = (): void => {
    count += 1;
    made?.interrupted(count, hasLeft);
    if (hasLeft) return;
    const { phase } = node.status();
    if (count > 2) node.signal('now');
    else if (count === 2) {
      say('stopping now');
      give({ order: 'stop', runId, mode: 'now', reason: 'interrupted twice' });
      after(phase === 'sealed' ? 0 : (made?.stopMsMax ?? STOP_MS_MAX), () => node.signal('now'));
    } else {
      if (phase === 'sealed') say(STILL_UPLOADING);
      else say('draining: stopping the endpoints gracefully, then the summary follows; press Ctrl-C again to stop now');
      give({ order: 'stop', runId, mode: 'drain', reason: 'interrupted' });
      // Before the start there is nothing to drain, and nobody to seal the run.
      if (phase === 'forming') node.signal('now');
    }
  };
  return {
    again,
    count: () => count,
    left() {
      hasLeft = true;
    },
  };
}

/** The coordinator's picture, through the seed: they are the same as long as nothing happened to it. */
async function askStatus({ node }: Seed): Promise<StatusView | null> {
  const answer = await node.control({ ask: 'status' });
  return answer.ok ? (answer.value as StatusView) : null;
}
