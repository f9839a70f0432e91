// Hash-based routing. The route is the list of path segments after `#/`; the first one selects the tab.

import { useEffect, useState } from 'preact/hooks';

function wordsOf(hash: string): string[] {
  return hash
    .replace(/^#\/?/, '')
    .split('/')
    .filter(Boolean)
    .map((word) => {
      try {
        return decodeURIComponent(word);
      } catch {
        // Keep a segment with a malformed percent escape unchanged.
        return word;
      }
    });
}

export function goTo(...words: readonly string[]): void {
  location.hash = `/${words.map(encodeURIComponent).join('/')}`;
}

export function useRoute(): string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const listener = (): void => setHash(location.hash);
    addEventListener('hashchange', listener);
    return () => removeEventListener('hashchange', listener);
  }, []);
  return wordsOf(hash);
}
