// Looks into what one viewer in many loads: whether segments are media at all, as long as their playlist says, and go on
// where the one before ended. Encrypted ones stay closed.

import type { Recorder } from '../report/stats-types.ts';
import { isPackedAudio, mediaTimes, scalesIn } from '../wire/media-times.ts';
import { withoutQuery } from './addresses.ts';
import type { Piece } from './timeline.ts';

/** Of its length, and in seconds: what players do not notice. */
const LENGTH_SHARE = 0.25;
const SLIP_S = 0.5;

export type CheckName = 'segment is media' | 'segment length' | 'segment goes on';

export interface InspectorInit {
  readonly recorder: Recorder;
  readonly fail: (cause: string, example: string) => void;
}

export class Inspector {
  readonly #init: InspectorInit;
  #scales: ReadonlyMap<number, number> = new Map();
  /** Where the last piece ended, on the stream's clock and on the viewer's. */
  #last: { readonly toS: number; readonly endS: number } | null = null;

  constructor(init: InspectorInit) {
    this.#init = init;
  }

  section(content: Uint8Array): void {
    this.#scales = scalesIn(content);
  }

  piece({ uri: written, isEncrypted, startS, durationS, isBreak }: Piece, content: Uint8Array): void {
    if (isEncrypted) return;
    const uri = withoutQuery(written);
    if (isPackedAudio(content)) return this.#check('segment is media', true, () => uri);
    const times = mediaTimes(content, this.#scales);
    this.#check('segment is media', typeof times !== 'string', () => `${uri}: ${times}`);
    if (typeof times === 'string') return;
    const { fromS, toS } = times;
    const playsS = toS - fromS;
    const isRight = Math.abs(playsS - durationS) <= Math.max(SLIP_S, durationS * LENGTH_SHARE);
    this.#check('segment length', isRight, () => `${uri} plays ${playsS.toFixed(2)} s, and its playlist says ${durationS}`);
    const last = this.#last;
    // After a jump, or where the stream says that its clock begins anew, nothing goes on.
    if (last !== null && !isBreak && Math.abs(last.endS - startS) < SLIP_S) {
      const gapS = fromS - last.toS;
      this.#check('segment goes on', Math.abs(gapS) <= SLIP_S, () => `${uri} begins ${gapS.toFixed(2)} s after the end of the one before`);
    }
    this.#last = { toS, endS: startS + durationS };
  }

  #check(check: CheckName, holds: boolean, example: () => string): void {
    this.#init.recorder.rate('checks', { check }).add(holds);
    if (!holds) this.#init.fail(`check-failed:${check}`, example());
  }
}
