// Notes of a validation that do not stop the launch: a check that was skipped, or a finding that may be harmless.
//
// A check either relays a fact, such as a failed dry run, or predicts a failure from quotas, routes, policies or an estimate.
// A prediction can be wrong, so it must pass through `warnOf` or `refuseUnlessIgnored`, and the later checks must still run.

import type { Problem } from '../node/base/errors.ts';
import type { CloudComponents, CloudLaunchRequest } from './cloud.ts';

export type PrintNote = (note: string) => void;

/** Prints each note once, although a launch validates several requests, and each of them twice. */
export function createNotePrinter({ onProgress }: Pick<CloudComponents, 'onProgress'>): PrintNote {
  const printed = new Set<string>();
  return (note) => {
    if (!printed.has(note)) onProgress?.(note);
    printed.add(note);
  };
}

const OVERRIDE_HINT = 'if the check is wrong, pass --ignore-checks to launch anyway';

export const withOverrideHint = <Prediction extends Problem>(prediction: Prediction): Prediction => ({
  ...prediction,
  hint: prediction.hint === undefined ? OVERRIDE_HINT : `${prediction.hint}; ${OVERRIDE_HINT}`,
});

const warningOf = ({ message, hint }: Problem): string => `warning: ${message}${hint === undefined ? '' : ` (${hint})`}`;

/** Prints the predicted failures as warnings, and returns no refusal. */
export function warnOf(predictions: readonly Problem[], printNote: PrintNote): never[] {
  for (const prediction of predictions) printNote(warningOf(prediction));
  return [];
}

/** Returns the predicted failures as refusals that name the override. With the override, prints them as warnings instead. */
export function refuseUnlessIgnored<Prediction extends Problem>(
  { ignoresChecks }: Pick<CloudLaunchRequest, 'ignoresChecks'>,
  predictions: readonly Prediction[],
  printNote: PrintNote,
): Prediction[] {
  return ignoresChecks ? warnOf(predictions, printNote) : predictions.map(withOverrideHint);
}
