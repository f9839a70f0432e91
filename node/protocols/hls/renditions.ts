// The renditions available to one player: the variants that have not failed, with redundant streams replacing those
// that have, and their audio and subtitle renditions.

import type { AlternateRendition, MultivariantPlaylist, VariantStream } from './playlist-types.ts';

export class Renditions {
  readonly variants: readonly VariantStream[];
  /** Bit rate of each variant. Null for one that has failed or is kept for failover. */
  rates: readonly (number | null)[] = [];
  averageRates: readonly (number | null)[] = [];
  #remaining: readonly VariantStream[] = [];

  constructor(variants: MultivariantPlaylist['variants']) {
    this.variants = variants;
    this.#setRemaining(variants);
  }

  /** Removes failed variants. If none would remain, keeps them all and returns false, because the failure may be local or temporary. */
  maybeDiscard(hasFailed: (variant: VariantStream) => boolean): boolean {
    const remaining = this.#remaining.filter((variant) => !hasFailed(variant));
    if (remaining.length > 0) this.#setRemaining(remaining);
    return remaining.length > 0;
  }

  #setRemaining(remaining: readonly VariantStream[]): void {
    const onInitialPathway = remaining.filter(({ isOnOtherPathway }) => !isOnOtherPathway);
    const usable = onInitialPathway.length > 0 ? onInitialPathway : remaining;
    const used = new Set(usable.filter(({ isRedundant, bps }, index) => !isRedundant || usable[index - 1]?.bps !== bps));
    this.#remaining = remaining;
    this.rates = this.variants.map((variant) => (used.has(variant) ? variant.bps : null));
    this.averageRates = this.variants.map((variant) => (used.has(variant) ? variant.averageBps : null));
  }
}

/** `wanted` is a language or a name. */
export const findAlternate = (tracks: readonly AlternateRendition[], wanted: string | null): AlternateRendition | undefined =>
  tracks.find(({ language, name }) => language === wanted || name === wanted);

/**
 * Returns the URI of the audio rendition, or null if the audio is muxed into the variant. Uses the first one if none is
 * marked as the default.
 */
export function audioUri({ audio, uri }: VariantStream, wanted: string | null): string | null {
  const rendition = findAlternate(audio, wanted) ?? audio.find(({ isDefault }) => isDefault) ?? audio[0];
  return rendition === undefined || rendition.uri === uri ? null : rendition.uri;
}
