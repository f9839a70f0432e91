// Recognizes a number after -n that was meant as in ab, hey and oha, where it is the number of requests. Here it is the
// number of nodes, and `run` would start that many processes.

import { QUICK_USERS } from '../../scenario/quick.ts';
import { NODES_MAX } from './node-options.ts';

/** More nodes than this on one machine are refused, unless each of them would have load. */
const PLAUSIBLE_NODES = { max: 48, perCoreMax: 6 } as const;

export interface RequestCountAdvice {
  readonly message: string;
  readonly hint: string;
  /** Otherwise, the command may be intended, and goes on. */
  readonly isRefused: boolean;
}

/** Returns the value of the last of these flags, which is the next word or the rest of the flag's word. */
function lastValueOf(flag: RegExp, words: readonly string[]): string | undefined {
  const at = words.findLastIndex((word) => flag.test(word));
  return at < 0 ? undefined : words[at]?.replace(flag, '') || words[at + 1];
}

/** `words` are the arguments of a URL run, without those for curl. */
export function requestCountAdvice(commandName: string, words: readonly string[], cores: number): RequestCountAdvice | undefined {
  const count = Number(lastValueOf(/^-n(?=\d*$)/, words));
  const users = Number(lastValueOf(/^(--(users|vus|viewers)(=|$)|-u(?=\d*$))/, words) ?? QUICK_USERS);
  // Those tools take the number of users with -c, which a URL run refuses anyway.
  const concurrency = lastValueOf(/^-c(?=\d*$)/, words);
  const localMax = commandName === 'run' ? Math.max(PLAUSIBLE_NODES.max, PLAUSIBLE_NODES.perCoreMax * cores) : NODES_MAX;
  const rate = lastValueOf(/^--rate(=|$)/, words);
  const isLarge = commandName !== 'plan' && count > Math.min(localMax, NODES_MAX);
  const exceedsLoad = count > (rate === undefined ? users : Number.parseFloat(rate));
  const isImplausible = isLarge && (exceedsLoad || count > NODES_MAX);
  const isRefused = count > 0 && (isImplausible || concurrency !== undefined);
  const hasIdleNodes = exceedsLoad && rate === undefined;
  if (!isRefused && !isLarge && !hasIdleNodes) return undefined;
  const usersFlag = /^\d+$/.test(concurrency ?? '') ? ` --users ${concurrency}` : '';
  const forNodes = count > NODES_MAX && isRefused ? '' : `; for that many processes, write --nodes ${count}`;
  return {
    message: `-n ${count} means ${count} load generator processes; it is not the number of requests`,
    hint: `for that many requests, write --iterations ${count}${usersFlag} --think 0${forNodes}`,
    isRefused,
  };
}
