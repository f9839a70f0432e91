// Converts the total load between the API request, the scenario (scenarios/total.ts) and command-line arguments.

import { formatDuration, parseDuration } from '../../../node/base/duration.ts';
import type { Total } from '../../../scenarios/total.ts';
import type { TotalRequest } from '../protocol.ts';

export const totalOf = ({ endpoints, rate, forMs }: TotalRequest = {}): Total => ({ endpoints, rate, for: forMs });

const word = (flag: string, value: string | number | undefined): readonly string[] => (value === undefined ? [] : [flag, String(value)]);

export const totalWords = ({ endpoints, rate, forMs }: TotalRequest = {}): readonly string[] => [
  ...word('--users', endpoints),
  ...word('--rate', rate),
  ...word('--for', forMs === undefined ? undefined : formatDuration(forMs)),
];

/** Parses the total load from command-line arguments. Returns undefined if they set none. */
export function totalIn(words: readonly string[]): TotalRequest | undefined {
  const textAfter = (flag: string): string | undefined => {
    const at = words.findLastIndex((each) => each === flag || each.startsWith(`${flag}=`));
    return at < 0 ? undefined : words[at] === flag ? words[at + 1] : words[at]?.slice(flag.length + 1);
  };
  const [users, rate, length] = [textAfter('--users'), textAfter('--rate'), textAfter('--for')];
  const forMs = parseDuration(length ?? '');
  const total = {
    ...(users === undefined ? {} : { endpoints: Number(users) }),
    ...(rate === undefined ? {} : { rate: Number(rate) }),
    ...(forMs === null ? {} : { forMs }),
  };
  return Object.keys(total).length === 0 ? undefined : total;
}
