// SIPp-style keys: + and - change the load by 10% of the planned load, p pauses and resumes, q drains, and Q stops
// immediately. Raw mode delivers Ctrl-C as a key, which is treated like the signal. The mapping from input to actions
// is stateless; `createLoadControl` tracks the current factor.

import { clamp } from '../../../../stats/numbers.ts';

export type KeyAction = 'more' | 'less' | 'pause' | 'drain' | 'stop-now' | 'interrupt' | 'suspend' | 'help';

export const KEYS_HELP = '+/- change load by 10 % · p pause · q stop gracefully · Q stop now';

const ACTIONS: Readonly<Record<string, KeyAction>> = {
  '+': 'more',
  // The unshifted key on keyboards where + needs Shift.
  '=': 'more',
  '*': 'more',
  '-': 'less',
  _: 'less',
  '/': 'less',
  p: 'pause',
  P: 'pause',
  q: 'drain',
  Q: 'stop-now',
  '\u0003': 'interrupt',
  '\u001a': 'suspend',
  '?': 'help',
  h: 'help',
};

/**
 * Matches an escape sequence (arrows, function keys, mouse reports, Alt combinations). It is ignored as a whole, so
 * that its letters do not act as keys.
 */
const ESCAPE_SEQUENCE = /\u001b(?:\[[0-?]*[ -/]*[@-~]|O.|[^\u001b])?/g;
/** Bracketed paste. Pasted text is never treated as a command. */
const PASTE = /\u001b\[200~[\s\S]*?(?:\u001b\[201~|$)/g;
/** Longer input in one chunk is an unbracketed paste, not typing. */
const KEYS_PER_CHUNK_MAX = 8;

/** Returns the actions for one chunk of input, in order. Unknown keys are ignored. */
export function actionsOf(input: string): KeyAction[] {
  const typed = input.replace(PASTE, '');
  if (typed.length > KEYS_PER_CHUNK_MAX && !typed.includes('\u001b')) return [];
  const keys = [...typed.replace(ESCAPE_SEQUENCE, '')];
  return keys.flatMap((key) => ACTIONS[key] ?? []);
}

/** The steps of 10% in the planned load. */
const PLANNED_STEPS = 10;
/** A scale command allows 100, but a held key must not reach that. */
const FACTOR_MAX = 10;

/** Turns the +, - and p keys into scale factors. Pausing scales to 0, and resuming restores the previous factor. */
export function createLoadControl() {
  // Counted in integer steps, so that ten increments and ten decrements return to exactly 1.
  let steps = PLANNED_STEPS;
  let isPaused = false;
  const move = (delta: number): number | null => {
    const next = clamp(steps + delta, 0, FACTOR_MAX * PLANNED_STEPS);
    if (next === steps && !isPaused) return null;
    steps = next;
    isPaused = false;
    return steps / PLANNED_STEPS;
  };
  return {
    /** Returns the swarm's scale factor after this action, or null if it does not change. */
    factorAfter(action: KeyAction): number | null {
      if (action === 'more' || action === 'less') return move(action === 'more' ? 1 : -1);
      if (action !== 'pause') return null;
      isPaused = !isPaused;
      return isPaused ? 0 : steps / PLANNED_STEPS;
    },
    isPaused: (): boolean => isPaused,
  };
}
