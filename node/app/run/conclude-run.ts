// Concludes a run of `run`, `seed` or `launch`: applies the regression gate, and then stores, exports and prints one
// summary. Nothing is written or shown before the gate has decided, so no output contradicts its exit code.

import type { ExitName } from '../../base/errors.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { finishOutputs, takeOutputFailures } from '../compose/outputs.ts';
import { resultsFolderOf } from '../control/report-location.ts';
import type { RunFlags } from '../options/run-flags.ts';
import { storeCommandResult, withOutputFailures } from '../report/command-result.ts';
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
  readonly flags: RunFlags & { readonly writesHtml?: boolean };
  readonly gate?: RunGate | undefined;
  /** Resolves when the nodes have ended. The gate can block the process for minutes, which must not delay that. */
  readonly nodesGone?: Promise<void> | undefined;
}

/** Returns the exit of the command. */
export async function concludeRun({ folder, exit, summary, message, flags, gate, nodesGone }: EndedRun): Promise<ExitName> {
  const resultsFolder = resultsFolderOf(folder);
  const applyGate = async (): Promise<GateResult | undefined> => {
    if (gate !== undefined) await nodesGone;
    return gate?.(resultsFolder);
  };
  // A CI job that was canceled is killed within seconds, and the gate cannot change its verdict.
  const isGateLast = exit === 'stoppedByOperator';
  const gateResult = isGateLast ? undefined : await applyGate();
  const store = (amended: Summary): Summary => storeCommandResult(resultsFolder, amended);
  // A plug-in may need many seconds to finish, so the verdict is stored first, and again if an output fails.
  const exported = summary && store(withOutputFailures(gateResult?.amend(summary) ?? summary, takeOutputFailures()));
  await finishOutputs(exported, flags);
  const lateFailures = takeOutputFailures();
  const shown = exported !== null && lateFailures.length > 0 ? store(withOutputFailures(exported, lateFailures)) : exported;
  const { json = false, color, summaryMode, writesHtml } = flags;
  showSummary(shown, message, { json, color: wantsColor(color), mode: summaryMode, writesHtml });
  const lastResult = isGateLast ? await applyGate() : undefined;
  if (shown !== null && lastResult !== undefined) store(lastResult.amend(shown));
  (gateResult ?? lastResult)?.print();
  return exit === 'pass' ? (gateResult?.exit ?? exit) : exit;
}
