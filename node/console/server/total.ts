// Converts the total load between the API request, the scenario (node/scenario/total.ts) and command-line arguments.

import { formatDuration, parseDuration } from '../../base/duration.ts';
import type { LoadTotal } from '../../scenario/total.ts';
import type { TotalLoadRequest } from '../protocol.ts';
import { flagValues } from './flag-values.ts';

export const totalOf = ({ forMs, ...levels }: TotalLoadRequest = {}): LoadTotal => ({ ...levels, for: forMs });

const option = (flag: string, value: string | number | undefined): readonly string[] => (value === undefined ? [] : [flag, String(value)]);

export const totalLoadArgs = ({ endpoints, meetings, rate, forMs }: TotalLoadRequest = {}): readonly string[] => [
  ...option('--users', endpoints),
  ...option('--meetings', meetings),
  ...option('--rate', rate),
  ...option('--for', forMs === undefined ? undefined : formatDuration(forMs)),
];

/** Parses the total load from command-line arguments. Returns undefined if they set none. */
export function parseTotalLoadArgs(args: readonly string[]): TotalLoadRequest | undefined {
  const [users, meetings, rate, duration] = ['--users', '--meetings', '--rate', '--for'].map((flag) => flagValues(args, flag).at(-1));
  const forMs = parseDuration(duration ?? '');
  const total = {
    ...(users === undefined ? {} : { endpoints: Number(users) }),
    ...(meetings === undefined ? {} : { meetings: Number(meetings) }),
    ...(rate === undefined ? {} : { rate: Number(rate) }),
    ...(forMs === null ? {} : { forMs }),
  };
  return Object.keys(total).length === 0 ? undefined : total;
}
