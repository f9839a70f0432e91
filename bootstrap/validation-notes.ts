// Notes of a validation that do not stop the launch: a check that was skipped, or a finding that may be harmless.

import type { CloudComponents } from './cloud.ts';

export type PrintNote = (note: string) => void;

/** Prints each note once, although a launch validates several requests, and each of them twice. */
export function createNotePrinter({ onProgress }: Pick<CloudComponents, 'onProgress'>): PrintNote {
  const printed = new Set<string>();
  return (note) => {
    if (!printed.has(note)) onProgress?.(note);
    printed.add(note);
  };
}
