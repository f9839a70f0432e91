// Defines the filters of `quilt-swarm logs`, and turns their values into a selection of logs and a query.

import { InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../base/duration.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { hostFolderOf, stampOf } from '../../results/storage/logs/log-format.ts';
import { truncatedList } from '../../stats/units.ts';
import { defaultNodeName } from '../compose/default-name.ts';
import { repeated } from '../finish.ts';
import type { LogSource } from './run-logs.ts';
import type { LogQuery } from './search-logs.ts';

/** A time since the start of the load, or a clock time. */
type LogTime = { readonly runMs: number } | { readonly unixMs: number };

export interface LogFilters {
  readonly host?: readonly string[];
  readonly log?: readonly string[];
  readonly from?: LogTime;
  readonly to?: LogTime;
  readonly grep?: readonly string[];
  readonly regex?: readonly string[];
  readonly ignoreCase?: true;
}

const NAMES_SHOWN = 20;

export function parseLogTime(text: string): LogTime {
  const [, hours = '0', minutes, seconds] = /^(?:(\d{1,3}):)?(\d{1,3}):([0-5]\d(?:\.\d+)?)$/.exec(text) ?? [];
  const runMs = seconds === undefined ? parseDuration(text) : ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  if (runMs !== null) return { runMs };
  const unixMs = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/.test(text) ? Date.parse(text.replace(' ', 'T')) : Number.NaN;
  if (!Number.isNaN(unixMs)) return { unixMs };
  throw new InvalidArgumentError('Expected a time of the run, such as 01:30 or 90s, or a clock time, such as 2027-01-31T14:05:00Z.');
}

function regexArgument(pattern: string, earlier?: readonly string[]): string[] {
  try {
    return repeated(new RegExp(pattern).source, earlier);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}. Use --grep for plain text.`);
  }
}

export const logFilterOptions = (): Option[] => [
  new Option('--host <name>', 'only the logs of this server or node; repeatable').argParser(repeated),
  new Option('--log <name>', "only this log of scout.yaml, or a node's log: node, output or workers; repeatable").argParser(repeated),
  new Option('--from <time>', 'first time to show: since the start of the load (01:30, 90s), or a date and time').argParser(parseLogTime),
  new Option('--to <time>', 'time at which to stop, written like --from').argParser(parseLogTime),
  new Option('--grep <text>', 'only lines that contain this text; if repeated, all of them').argParser(repeated),
  new Option('--regex <pattern>', 'only lines that match this regular expression; repeatable').argParser(regexArgument),
  new Option('-i, --ignore-case', 'ignore case in --grep and --regex'),
];

export const hasLogFilters = ({ host, log, from, to, grep, regex }: LogFilters): boolean =>
  (host ?? log ?? from ?? to ?? grep ?? regex) !== undefined;

/** Accepts what `status` shows, the end of a node's ID, or the host in a node's default name. A name has precedence. */
function sourcesOfHost(sources: readonly LogSource[], name: string): LogSource[] {
  const named = sources.filter(({ host }) => host === name || host === hostFolderOf(name));
  return named.length > 0
    ? named
    : sources.filter(({ host, node }) => node !== '' && (node.endsWith(name) || host === defaultNodeName(name, node)));
}

const listed = (names: readonly string[]): string => truncatedList([...new Set(names)], NAMES_SHOWN);

/** Returns the server logs first. Every name must select something, so that a typing error does not look like a clean log. */
export function selectSources(all: readonly LogSource[], { host: hosts, log: logs, from, to }: LogFilters): Result<LogSource[]> {
  const unknownHost = hosts?.find((name) => sourcesOfHost(all, name).length === 0);
  if (unknownHost !== undefined) {
    const hint = `it has logs of ${listed(all.map(({ host }) => host))}; those of nodes on other machines are in the artifact store`;
    return fail({ code: 'QUILT_NO_SUCH_NODE', message: `this copy of the run has no log of ${JSON.stringify(unknownHost)}`, hint });
  }
  const ofHosts = hosts === undefined ? all : [...new Set(hosts.flatMap((name) => sourcesOfHost(all, name)))];
  const unknownLog = logs?.find((name) => ofHosts.every(({ log }) => log !== name));
  if (unknownLog !== undefined) {
    const hint = `logs that have lines: ${listed(ofHosts.map(({ log }) => log))}`;
    return fail({ code: 'QUILT_NO_LOG', message: `there is no log named ${JSON.stringify(unknownLog)}`, hint });
  }
  const selected = ofHosts.filter(({ log, kind }) => logs?.includes(log) ?? kind !== 'output');
  const untimed = selected.find(({ kind }) => kind === 'output');
  if (untimed !== undefined && (from ?? to) !== undefined)
    return fail({ code: 'QUILT_NO_LOG', message: `the lines of the log ${untimed.log} have no times`, hint: 'omit --from and --to' });
  const keyOf = ({ kind, host, log }: LogSource): string => `${kind === 'server' ? 0 : 1} ${host} ${log}`;
  return ok(selected.sort((left, right) => keyOf(left).localeCompare(keyOf(right))));
}

export function queryOf({ from, to, grep = [], regex = [], ignoreCase }: LogFilters, startedUnixMs: number | null): Result<LogQuery> {
  if (startedUnixMs === null && [from, to].some((time) => time !== undefined && 'runMs' in time)) {
    const message = 'the start of the load is not recorded, because the run has no report';
    return fail({ code: 'QUILT_NO_SUMMARY', message, hint: 'give --from and --to as clock times, such as 2027-01-31T14:05:00Z' });
  }
  const [fromStamp, toStamp] = [from, to].map((time) => time && stampOf('runMs' in time ? (startedUnixMs ?? 0) + time.runMs : time.unixMs));
  if (fromStamp !== undefined && toStamp !== undefined && toStamp <= fromStamp)
    return fail({ code: 'QUILT_NO_LOG', message: `--to (${toStamp}) is not after --from (${fromStamp})`, hint: 'correct one of them' });
  const compile = (pattern: string): RegExp => new RegExp(pattern, ignoreCase ? 'i' : '');
  const blockPatterns = grep.map((text) => compile(RegExp.escape(text)));
  return ok({ fromStamp, toStamp, patterns: [...blockPatterns, ...regex.map(compile)], blockPatterns });
}
