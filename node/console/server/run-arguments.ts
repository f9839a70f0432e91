// Converts the total load and the tags of a run between an API request and the arguments of its command line.

import { formatDuration, parseDuration } from '../../base/duration.ts';
import type { LoadTotal } from '../../scenario/total.ts';
import type { TotalLoadRequest } from '../protocol.ts';

/** Returns the values of a flag in their order, whether they are written as `--flag VALUE` or `--flag=VALUE`. */
export const flagValues = (args: readonly string[], flag: string): string[] =>
  args.flatMap((arg, index) => {
    if (args[index - 1] === flag) return arg;
    return arg.startsWith(`${flag}=`) ? arg.slice(flag.length + 1) : [];
  });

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

type Tags = Readonly<Record<string, string>>;

export const tagArgs = (tags: Tags = {}): string[] => Object.entries(tags).flatMap(([name, value]) => ['--tag', `${name}=${value}`]);

export function parseTagArgs(args: readonly string[]): Tags {
  const texts = flagValues(args, '--tag');
  return Object.fromEntries(texts.map((text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)]));
}
