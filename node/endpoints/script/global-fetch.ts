// Counts the calls of the global `fetch` while a script is loaded. It differs from `user.fetch` by one word, and the run
// sees neither its latency nor its failures.

import type { ScriptGroup } from './group.ts';

/** The function is global, so the latest group of the process counts the calls of all. */
const groups: ScriptGroup[] = [];
const original = globalThis.fetch;

const countingFetch: typeof fetch = (...values) => {
  // A call during an operation of `user.measure` is most likely that operation.
  if (groups.every(({ operationsInFlight }) => operationsInFlight === 0)) groups.at(-1)?.countMistake('global-fetch');
  return original(...values);
};

/** Returns the function that ends the counting. */
export function countGlobalFetch(group: ScriptGroup): () => void {
  // A script may have installed a function of its own.
  if (globalThis.fetch === original) globalThis.fetch = countingFetch;
  groups.push(group);
  return () => {
    if (groups.includes(group)) groups.splice(groups.indexOf(group), 1);
  };
}
