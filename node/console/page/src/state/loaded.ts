// Hooks for requests to the API: one loads a value, and one runs what the user asked for.

import { useEffect, useState } from 'preact/hooks';

interface Loaded<T> {
  readonly value: T | null;
  readonly error: unknown;
}

/** Loads a value. A change of `key` clears and reloads it; a change of `refreshKey` reloads it while the old value stays visible. */
export function useLoaded<T>(key: string, load: () => Promise<T>, refreshKey = ''): Loaded<T> {
  const [loaded, setLoaded] = useState<Loaded<T>>({ value: null, error: null });
  // The key identifies the requested value.
  useEffect(() => {
    setLoaded({ value: null, error: null });
  }, [key]);
  useEffect(() => {
    let isCurrent = true;
    load().then(
      (value) => isCurrent && setLoaded({ value, error: null }),
      (error: unknown) => isCurrent && setLoaded(({ value }) => ({ value, error })),
    );
    return () => {
      isCurrent = false;
    };
  }, [key, refreshKey]);
  return loaded;
}

/** `run` keeps the error of a failed action until the next one starts. */
export function useAction() {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const run = (action: () => Promise<unknown>): void => {
    setBusy(true);
    setError(null);
    void action()
      .catch(setError)
      .then(() => setBusy(false));
  };
  return { run, isBusy, error, setError };
}
