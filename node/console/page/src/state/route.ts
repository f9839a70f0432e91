// Hash-based routing. The route is the list of path segments after `#/`; the first one selects the tab.

import { useLayoutEffect, useState } from 'preact/hooks';
import { decodeOrKeep } from '../../../../base/percent-decode.ts';

const segmentsOf = (hash: string): string[] => hash.replace(/^#\/?/, '').split('/').filter(Boolean).map(decodeOrKeep);

/** A name may contain a lone surrogate, which cannot be encoded. */
const encodeSegment = (segment: string): string => encodeURIComponent(segment.toWellFormed());

export const hashOf = (...segments: readonly string[]): string => `#/${segments.map(encodeSegment).join('/')}`;

export function goTo(...segments: readonly string[]): void {
  location.hash = hashOf(...segments);
}

export function useRoute(): string[] {
  const [hash, setHash] = useState(location.hash);
  // An ordinary effect runs a frame later, and would miss a change in between.
  useLayoutEffect(() => {
    const listener = (): void => setHash(location.hash);
    addEventListener('hashchange', listener);
    return () => removeEventListener('hashchange', listener);
  }, []);
  return segmentsOf(hash);
}
