// Concludes a run of `run`, `seed` or `launch`: decides the command's verdict from the regression gate and the teardown of
// the instances, and stores, exports and prints the summary with that verdict.

import type { ExitName, Problem } from '../../base/errors.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { finishOutputs, takeOutputFailures } from '../compose/outputs.ts';
import { resultsFolderOf } from '../control/report-location.ts';
import type { RunFlags } from '../options/run-flags.ts';
import { storeCommandResult, uploadCommandResult, withOutputFailures, withTeardownProblems } from '../report/command-result.ts';
import { showSummary } from '../run-report.ts';
import { wantsColor } from './live-dashboard.ts';

export interface GateResult {
  /** The exit of the command if the run itself passed. */
  readonly exit: ExitName;
  amend(summary: Summary): Summary;
  /** Prints the comparison, which follows the summary. */
  print(): void;
}

/** Compares the run whose results are in `folder` with the baseline. */
export type RunGate = (folder: string) => Promise<GateResult>;

export interface EndedRun {
  /** A run folder, or the data folder of a seed. */
  readonly folder: string;
  readonly exit: ExitName;
  /** Null if the run has no report. `message` then says why. */
  readonly summary: Summary | null;
  readonly message: string;
  readonly flags: RunFlags;
  readonly gate?: RunGate | undefined;
  /** Resolves when the nodes have ended. The gate can block the process for minutes, which must not delay that. */
  readonly nodesGone?: Promise<void> | undefined;
  /** Returns what may remain of the instances, once `nodesGone` has resolved. Absent if the run has no instances. */
  readonly teardownProblems?: (() => readonly Problem[]) | undefined;
}

/** The gate and the teardown change the exit only of a run that passed. */
async function decide({ folder, exit, gate, nodesGone, teardownProblems }: EndedRun): Promise<GateResult> {
  const problemsOf = exit === 'pass' ? teardownProblems : undefined;
  if (gate !== undefined || problemsOf !== undefined) await nodesGone;
  const gated = await gate?.(resultsFolderOf(folder));
  const problems = problemsOf?.() ?? [];
  return {
    exit: exit !== 'pass' ? exit : problems.length > 0 ? 'teardownFailed' : (gated?.exit ?? exit),
    amend: (summary) => withTeardownProblems(gated?.amend(summary) ?? summary, problems),
    print: () => gated?.print(),
  };
}

/**
 * A canceled CI job is killed within seconds, and its verdict cannot change. A teardown can take a minute and rarely fails,
 * so a summary that is only printed as text does not wait for it, and is printed again if it has to be corrected.
 */
const isShownBeforeDecision = ({ exit, gate, flags }: EndedRun): boolean =>
  exit === 'stoppedByOperator' || (gate === undefined && flags.json !== true && flags.out.length === 0);

/** Returns the exit of the command. */
export async function concludeRun(run: EndedRun): Promise<ExitName> {
  const { folder, exit, summary, message, flags } = run;
  const { json = false, color, summaryMode } = flags;
  const show = (shown: Summary | null): void => showSummary(shown, message, { json, color: wantsColor(color), mode: summaryMode });
  const store = (amended: Summary): Summary =>
    storeCommandResult(resultsFolderOf(folder), withOutputFailures(amended, takeOutputFailures()));
  const record = async (amended: Summary): Promise<Summary> => store(await uploadCommandResult(flags, store(amended)));
  const publish = async (amended: Summary | null): Promise<Summary | null> => {
    // A plug-in may need many seconds to finish, so the verdict is stored first, and again with the outputs that failed.
    const exported = amended && store(amended);
    await finishOutputs(exported, flags);
    const shown = exported && (await record(exported));
    show(shown);
    return shown;
  };
  const shown = isShownBeforeDecision(run) ? await publish(summary) : undefined;
  const result = await decide(run);
  if (shown === undefined) await publish(summary && result.amend(summary));
  else if (shown !== null) {
    const amended = result.amend(shown);
    const corrected = amended === shown ? shown : await record(amended);
    if (result.exit !== exit) show(corrected);
  }
  result.print();
  return result.exit;
}
