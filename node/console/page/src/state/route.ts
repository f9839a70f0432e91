// Hash-based routing. The route is the list of path segments after `#/`; the first one selects the tab.

import { useEffect, useState } from 'preact/hooks';

function segmentsOf(hash: string): string[] {
  return hash
    .replace(/^#\/?/, '')
    .split('/')
    .filter(Boolean)
    .map((segment) => {
      try {
        return decodeURIComponent(segment);
      } catch {
        // Keep a segment with a malformed percent escape unchanged.
        return segment;
      }
    });
}

export function goTo(...segments: readonly string[]): void {
  location.hash = `/${segments.map(encodeURIComponent).join('/')}`;
}

export function useRoute(): string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const listener = (): void => setHash(location.hash);
    addEventListener('hashchange', listener);
    return () => removeEventListener('hashchange', listener);
  }, []);
  return segmentsOf(hash);
}
