// SIPp-style keys: + and - change the load by 10% of the planned load, p pauses and resumes, q drains, and Q stops
// immediately. Raw mode delivers Ctrl-C as a key, which is treated like the signal. The mapping from input to actions
// is stateless; `createLoadControl` tracks the current factor.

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
const ESCAPE_SEQUENCE = /^\u001b(?:\[[0-?]*[ -/]*[@-~]|O.|[^\u001b])?/;
/** Bracketed paste. Pasted text is never treated as a command. */
const PASTE = /\u001b\[200~[\s\S]*?(?:\u001b\[201~|$)/g;
/** Longer input in one chunk is an unbracketed paste, not typing. */
const KEYS_PER_CHUNK_MAX = 8;

/** Returns the actions for one chunk of input, in order. Unknown keys are ignored. */
export function actionsOf(input: string): KeyAction[] {
  let rest = input.replace(PASTE, '');
  if (rest.length > KEYS_PER_CHUNK_MAX && !rest.includes('\u001b')) return [];
  const actions: KeyAction[] = [];
  while (rest !== '') {
    const sequence = ESCAPE_SEQUENCE.exec(rest)?.[0];
    if (sequence !== undefined) {
      rest = rest.slice(sequence.length);
      continue;
    }
    const action = Object.hasOwn(ACTIONS, rest[0]!) ? ACTIONS[rest[0]!] : undefined;
    if (action !== undefined) actions.push(action);
    rest = rest.slice(1);
  }
  return actions;
}

export interface LoadControl {
  /** Returns the swarm's scale factor after this action, or null if it does not change. */
  readonly factorAfter: (action: KeyAction) => number | null;
  readonly isPaused: () => boolean;
}

const STEP = 0.1;
/** A scale command allows 100, but a held key must not reach that. */
const FACTOR_MAX = 10;

/** Turns the +, - and p keys into scale factors. Pausing scales to 0, and resuming restores the previous factor. */
export function createLoadControl(): LoadControl {
  // Counted in integer steps, so that ten increments and ten decrements return to exactly 1.
  let steps = Math.round(1 / STEP);
  let isPaused = false;
  const move = (delta: number): number | null => {
    const next = Math.min(FACTOR_MAX / STEP, Math.max(0, steps + delta));
    if (next === steps && !isPaused) return null;
    steps = next;
    isPaused = false;
    return Math.round(steps) / Math.round(1 / STEP);
  };
  return {
    factorAfter(action) {
      switch (action) {
        case 'more':
          return move(1);
        case 'less':
          return move(-1);
        case 'pause':
          isPaused = !isPaused;
          return isPaused ? 0 : steps / Math.round(1 / STEP);
        default:
          return null;
      }
    },
    isPaused: () => isPaused,
  };
}
