// What one player has to choose from: the variants that have not failed it, with a spare in place of one that has, and
// the sound and subtitles that go with each.

import type { Alternate, MainPlaylist, Variant } from './playlist-types.ts';

export class Renditions {
  readonly variants: readonly Variant[];
  /** By variant; null for one that has failed, or is spared for that. */
  rates: readonly (number | null)[] = [];
  averageRates: readonly (number | null)[] = [];
  #left: readonly Variant[] = [];

  constructor(variants: MainPlaylist['variants']) {
    this.variants = variants;
    this.#keep(variants);
  }

  /** False when none would be left. Then they stay: it may have been the place, or the moment. */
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

/** `wanted`: a language or a name. */
export const alternate = (tracks: readonly Alternate[], wanted: string | null): Alternate | undefined =>
  tracks.find(({ language, name }) => language === wanted || name === wanted);

/** Null when the sound is within the variant. No sound need be the default. */
export function soundUri({ audio, uri }: Variant, wanted: string | null): string | null {
  const sound = alternate(audio, wanted) ?? audio.find(({ isDefault }) => isDefault) ?? audio[0];
  return sound === undefined || sound.uri === uri ? null : sound.uri;
}
