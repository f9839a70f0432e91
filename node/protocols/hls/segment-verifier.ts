// Verifies the segments of a sample of viewers: that they are media, have the duration that the playlist declares, and
// continue where the previous segment ended. Encrypted segments are not inspected.

import type { Recorder } from '../../stats/stats-types.ts';
import { isPackedAudio, mediaTimes, parseTimescales } from './codec/media-times.ts';
import { withoutQuery } from './playlist-urls.ts';
import type { HlsFragment } from './timeline.ts';

/** Tolerances that players do not notice: a fraction of the duration, and an absolute value in seconds. */
const DURATION_TOLERANCE = 0.25;
const TOLERANCE_S = 0.5;

export type SegmentCheckName = 'segment is media' | 'segment length' | 'segment goes on';

export interface SegmentVerifierInit {
  readonly recorder: Recorder;
  readonly fail: (cause: string, example: string) => void;
}

export class SegmentVerifier {
  readonly #init: SegmentVerifierInit;
  #timescales: ReadonlyMap<number, number> = new Map();
  /** End of the last segment, in media time (`toS`) and on the playlist's timeline (`endS`). */
  #last: { readonly toS: number; readonly endS: number } | null = null;

  constructor(init: SegmentVerifierInit) {
    this.#init = init;
  }

  readInitSegment(content: Uint8Array): void {
    this.#timescales = parseTimescales(content);
  }

  verifyFragment({ uri: fullUri, encryption, startS, durationS, isDiscontinuity }: HlsFragment, content: Uint8Array): void {
    if (encryption !== null) return;
    const uri = withoutQuery(fullUri);
    if (isPackedAudio(content)) return this.#check('segment is media', true, () => uri);
    const times = mediaTimes(content, this.#timescales);
    this.#check('segment is media', typeof times !== 'string', () => `${uri}: ${times}`);
    if (typeof times === 'string') return;
    const { fromS, toS } = times;
    const actualDurationS = toS - fromS;
    const isWithinTolerance = Math.abs(actualDurationS - durationS) <= Math.max(TOLERANCE_S, durationS * DURATION_TOLERANCE);
    this.#check(
      'segment length',
      isWithinTolerance,
      () => `${uri} lasts ${actualDurationS.toFixed(2)} s, but its playlist declares ${durationS}`,
    );
    const last = this.#last;
    // Continuity is not checked after a seek or a discontinuity.
    if (last !== null && !isDiscontinuity && Math.abs(last.endS - startS) < TOLERANCE_S) {
      const gapS = fromS - last.toS;
      this.#check(
        'segment goes on',
        Math.abs(gapS) <= TOLERANCE_S,
        () => `${uri} starts ${gapS.toFixed(2)} s after the end of the previous segment`,
      );
    }
    this.#last = { toS, endS: startS + durationS };
  }

  #check(check: SegmentCheckName, passes: boolean, example: () => string): void {
    this.#init.recorder.rate('checks', { check }).add(passes);
    if (!passes) this.#init.fail(`check-failed:${check}`, example());
  }
}
