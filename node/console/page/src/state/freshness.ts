// Returns a key that changes when the run list should be reloaded: the watched run changes, starts or ends, or the page
// becomes visible again.

import { useEffect, useState } from 'preact/hooks';
import { useModel } from './model.ts';

export function useRefreshKey(): string {
  const { live, report } = useModel();
  const [visits, setVisits] = useState(0);
  useEffect(() => {
    const listener = (): void => {
      if (document.visibilityState === 'visible') setVisits((count) => count + 1);
    };
    document.addEventListener('visibilitychange', listener);
    return () => document.removeEventListener('visibilitychange', listener);
  }, []);
  return [live?.runId, live?.board.phase, report?.run.runId, report?.verdict.verdict, report?.verdict.isInconclusive, visits].join(' ');
}
