// A fast path is code that relies on something Node does not promise: a private member, a V8 flag, or a native function
// called through koffi. Each one tests itself before its first use in a process. If the test fails, or the user has
// disabled the path, its callers use a fallback on Node's public API. `doctor` shows which of the two is active.

export const FAST_PATH_NAMES = ['packets', 'sockets', 'srtp', 'dtls', 'tls', 'tls-auth', 'dns', 'gzip', 'proxy', 'v8-flags', 'gc'] as const;
export type FastPathName = (typeof FAST_PATH_NAMES)[number];

/** Names separated by commas, or `all`. It is the way around a fault that a self-test misses, and child processes inherit it. */
export const DISABLE_VARIABLE = 'QUILT_DISABLE_FAST_PATHS';

export interface FastPath<Implementation> {
  /** Returns null if the caller must use its fallback. The first call runs the self-test, which can take milliseconds. */
  readonly get: () => Implementation | null;
  /** Returns why the fallback is active, or null if the fast path is. */
  readonly failure: () => string | null;
}

const disabledNames = (): string[] => process.env[DISABLE_VARIABLE]?.match(/[^,\s]+/g) ?? [];

export const isFastPathDisabled = (name: FastPathName): boolean => disabledNames().some((each) => each === name || each === 'all');

/** Returns the flags with which Node was started, separated by spaces. */
export function nodeFlags(): string {
  const { NODE_OPTIONS: inherited = '' } = process.env;
  return [inherited, ...process.execArgv].join(' ');
}

/** Returns an error message if the variable holds an unknown name. */
export function checkDisabledFastPaths(): string | null {
  const known: readonly string[] = ['all', ...FAST_PATH_NAMES];
  const unknown = disabledNames().find((name) => !known.includes(name));
  return unknown === undefined ? null : `${DISABLE_VARIABLE}: ${JSON.stringify(unknown)} is not a fast path; use ${known.join(', ')}`;
}

/** `loadAndTest` runs at most once, and throws if the implementation is unavailable or gives a wrong result. */
export function defineFastPath<Implementation>(name: FastPathName, loadAndTest: () => Implementation): FastPath<Implementation> {
  type Outcome = { readonly implementation: Implementation | null; readonly failure: string | null };
  let outcome: Outcome | undefined;
  const attempt = (): Outcome => {
    if (isFastPathDisabled(name)) return { implementation: null, failure: `${DISABLE_VARIABLE} disables ${name}` };
    try {
      return { implementation: loadAndTest(), failure: null };
    } catch (error) {
      return { implementation: null, failure: error instanceof Error ? error.message : String(error) };
    }
  };
  const settle = (): Outcome => (outcome ??= attempt());
  return { get: () => settle().implementation, failure: () => settle().failure };
}
