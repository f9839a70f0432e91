// Viewer tokens, which consist of a number and a value derived from it and the seed. They are stateless, so they cost
// no memory, and targets with the same seed accept each other's tokens.

import { bitsAt, RANDOM_STREAMS } from '../random.ts';

export const viewerToken = (seed: number, viewer: number): string =>
  `${viewer}-${bitsAt(seed, RANDOM_STREAMS.viewer, viewer).toString(36)}`;

/** Returns the viewer's number, or undefined for an invalid token. */
export function viewerOfToken(seed: number, token: string | null | undefined): number | undefined {
  const number = /^(\d{1,9})-/.exec(token ?? '')?.[1];
  return number !== undefined && viewerToken(seed, Number(number)) === token ? Number(number) : undefined;
}
