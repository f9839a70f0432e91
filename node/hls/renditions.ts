// The renditions available to one player: the variants that have not failed, with redundant streams replacing those
// that have, and their audio and subtitle renditions.

import type { Alternate, MainPlaylist, Variant } from './playlist-types.ts';

export class Renditions {
  readonly variants: readonly Variant[];
  /** Bit rate of each variant. Null for one that has failed or is kept for failover. */
  rates: readonly (number | null)[] = [];
  averageRates: readonly (number | null)[] = [];
  #left: readonly Variant[] = [];

  constructor(variants: MainPlaylist['variants']) {
    this.variants = variants;
    this.#keep(variants);
  }

  /** Removes failed variants. If none would remain, keeps them all and returns false, because the failure may be local or temporary. */
  maybeDiscard(hasFailed: (variant: Variant) => boolean): boolean {
    const left = this.#left.filter((variant) => !hasFailed(variant));
    if (left.length > 0) this.#keep(left);
    return left.length > 0;
  }

  #keep(left: readonly Variant[]): void {
    const used = new Set(left.filter(({ isSpare, bps }, index) => !isSpare || left[index - 1]?.bps !== bps));
    this.#left = left;
    this.rates = this.variants.map((variant) => (used.has(variant) ? variant.bps : null));
    this.averageRates = this.variants.map((variant) => (used.has(variant) ? variant.averageBps : null));
  }
}

/** `wanted` is a language or a name. */
export const alternate = (tracks: readonly Alternate[], wanted: string | null): Alternate | undefined =>
  tracks.find(({ language, name }) => language === wanted || name === wanted);

/**
 * Returns the URI of the audio rendition, or null if the audio is muxed into the variant. Uses the first one if none is
 * marked as the default.
 */
export function soundUri({ audio, uri }: Variant, wanted: string | null): string | null {
  const sound = alternate(audio, wanted) ?? audio.find(({ isDefault }) => isDefault) ?? audio[0];
  return sound === undefined || sound.uri === uri ? null : sound.uri;
}
