// Estimates where a live stream should be by now. A live source advances as fast as the clock, so the estimate does too:
// if it followed a playlist that falls behind, a slow encoder would lower the measured latency.

import type { MediaPlaylist } from './playlist-types.ts';
import type { PlaylistUpdate, RenditionTimeline } from './timeline.ts';

export class LiveEdge {
  /** The live edge at clock time 0. */
  #originS = Number.NEGATIVE_INFINITY;
  #last: { readonly playlist: MediaPlaylist; readonly endS: number } | null = null;

  positionS(nowMs: number): number {
    return this.#originS + nowMs / 1000;
  }

  update(timeline: RenditionTimeline, update: PlaylistUpdate): void {
    if (update !== 'new' && update !== 'reset') return;
    const { playlist } = timeline;
    const endS = timeline.beginS + (playlist.endsS.at(-1) ?? 0);
    const isInterrupted = update === 'reset' || this.#isInterrupted(playlist, endS);
    this.#originS = isInterrupted ? timeline.liveS(0) : Math.max(this.#originS, timeline.liveS(0));
    this.#last = { playlist, endS };
  }

  /** A discontinuity or a jump of the dates shows that the source paused. The missing time was never recorded, so it is no delay. */
  #isInterrupted({ segments, endsS, endDateMs, targetS }: MediaPlaylist, endS: number): boolean {
    if (this.#last === null) return false;
    const addedS = endS - this.#last.endS;
    const lastDateMs = this.#last.playlist.endDateMs;
    if (endDateMs !== null && lastDateMs !== null && (endDateMs - lastDateMs) / 1000 - addedS > 2 * targetS) return true;
    const knownS = (endsS.at(-1) ?? 0) - addedS + TOLERANCE_S;
    for (let index = segments.length - 1; (endsS[index] ?? 0) > Math.max(0, knownS); index--) {
      if (segments[index]?.isDiscontinuity) return true;
    }
    return false;
  }
}

/** Tolerance for the accumulated rounding of durations. */
const TOLERANCE_S = 0.05;
