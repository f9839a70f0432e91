// Saves the boot logs of a launch that has failed, because the teardown destroys them, and picks the lines that explain
// the failure. Instances are billed in the meantime, so the number of logs and the time for them are limited.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { BOOT_LOG_LINES_MAX, isAlive } from '../../../bootstrap/cloud.ts';
import { cloudOf, type FleetComponents, type FleetRecord, type FleetRegion } from '../../../bootstrap/fleet-record.ts';
import { limitConcurrency } from '../../base/concurrency-limit.ts';
import { createRedactor } from '../../base/redactor.ts';
import { redactKeys, sanitizeLine } from '../../base/sanitize-text.ts';
import { MASK } from '../../base/secrets.ts';
import { plural } from '../../stats/units.ts';
import { sleep } from './clouds.ts';
import type { LaunchContext } from './types.ts';

const FOLDER = 'boot-logs';
const FETCH_MS_MAX = 20_000;
/** These two apply to each region. More calls would use up the rate limit that the teardown needs. */
const LOGS_MAX = 50;
const CONCURRENT_CALLS_MAX = 4;
const EXCERPTS_MAX = 3;
const EXCERPT_LINES = 6;
const EXCERPT_LINE_LENGTH = 300;

/** A ticket, the token in the program's URL, and a committee member's upload key. */
const LAUNCH_SECRETS = /quilt\d+-[\w-]{8,}|[0-9a-f]{32,}/g;
/** The boot script marks its lines on a serial console, which it shares with the kernel and cloud-init. */
const SCRIPT_LINE = /(?<=quilt-swarm: ).*/;
const FAILURE_WORDS = /error|fail|fatal|panic|cannot|denied|refused|expired|timed out|no bundle|no space|not found|out of memory/i;
const TIMESTAMP = /^\d{4}-\d\d-\d\dT[\d:.]+Z /;

interface BootLog {
  readonly name: string;
  readonly hasEnded: boolean;
  readonly isConsole: boolean;
  /** Empty if the log is unavailable. */
  text: string;
  unavailableReason: string;
}

export interface BootLogOptions {
  /** For a launch that fails before its instances have had time to boot. */
  readonly isEndedOnly?: boolean;
  readonly signal?: AbortSignal;
}

export const hasBootLogs = (runFolder: string): boolean => existsSync(join(runFolder, FOLDER));

type BootLogContext = Pick<LaunchContext, 'clouds' | 'runFolder' | 'prepared'>;

/** Returns the end of the boot script's output. If the script never ran, returns the console's errors, or else its end. */
export function decisiveLines(text: string, isConsole: boolean): string[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const scriptLines = isConsole ? lines.flatMap((line) => SCRIPT_LINE.exec(line)?.[0] ?? []) : lines;
  const failures = lines.filter((line) => FAILURE_WORDS.test(line));
  const relevant = [scriptLines, failures].find(({ length }) => length > 0) ?? lines;
  const distinct = [...new Set(relevant.map((line) => line.replace(TIMESTAMP, '').slice(0, EXCERPT_LINE_LENGTH)))];
  // A stack trace can push the error itself out of the last lines.
  const lastFailure = distinct.findLastIndex((line) => FAILURE_WORDS.test(line) && !/^\s+at /.test(line));
  return distinct.filter((_, index) => index === lastFailure || index >= distinct.length - EXCERPT_LINES);
}

/** Returns the instances of a region, with those that have ended first. A list can fail or lag, so the record adds to it. */
async function instancesIn(fleet: FleetComponents, { runId, launched }: FleetRecord, { cloud, region }: FleetRegion) {
  const listed = await cloudOf(fleet, cloud).list({ region, runId });
  const listedInstances = listed.ok ? listed.value : [];
  const ended = listedInstances.filter((instance) => !isAlive(instance));
  const recorded = (launched?.machines ?? []).filter((each) => each.cloud === cloud && each.region === region);
  const ids = new Set([...ended, ...listedInstances, ...recorded].map(({ id }) => id));
  return [...ids].map((id, index) => ({ id, hasEnded: index < ended.length }));
}

async function fetchBootLogs({ clouds }: BootLogContext, record: FleetRecord, { isEndedOnly, signal }: BootLogOptions) {
  const { fleet } = clouds;
  const logs: BootLog[] = [];
  const done = new AbortController();
  const fetchRegion = async ({ cloud, region }: FleetRegion): Promise<void> => {
    const { bootLog } = cloudOf(fleet, cloud);
    if (bootLog === undefined) return;
    const isConsole = clouds.typeOf(cloud).boot === 'cloud-init';
    const instances = (await instancesIn(fleet, record, { cloud, region })).filter(({ hasEnded }) => hasEnded || !isEndedOnly);
    const limit = limitConcurrency(CONCURRENT_CALLS_MAX);
    const fetches = instances.map(async ({ id, hasEnded }, index) => {
      const unavailableReason = index < LOGS_MAX ? 'the provider did not respond in time' : `only ${LOGS_MAX} are fetched in a region`;
      const log: BootLog = { name: `${cloud} ${id}`, hasEnded, isConsole, text: '', unavailableReason };
      logs.push(log);
      const fetched = await limit(async () =>
        done.signal.aborted || index >= LOGS_MAX ? null : bootLog({ id, region, runId: record.runId }),
      );
      if (fetched === null) return;
      const { message, hint } = (fetched.ok ? undefined : fetched.problems[0]) ?? { message: 'it is empty' };
      log.text = fetched.ok ? fetched.value.trim() : '';
      log.unavailableReason = hint === undefined ? message : `${message} (${hint})`;
    });
    await Promise.allSettled(fetches);
  };
  const timeLimit = sleep(FETCH_MS_MAX, AbortSignal.any([done.signal, signal ?? done.signal])).catch(() => {});
  await Promise.race([Promise.allSettled(record.places.map(fetchRegion)), timeLimit]);
  done.abort();
  return logs;
}

/** Groups the logs whose descriptions differ only in numbers and IDs, and names each group after its first instance. */
function groupAlike(logs: readonly BootLog[], describe: (log: BootLog) => string) {
  const groups = Map.groupBy(logs, (log) => describe(log).replace(/[\w-]+/g, (word) => (/\d/.test(word) ? '' : word)));
  return [...groups.values()].map((group) => {
    const first = group[0] as BootLog;
    const names = group.length === 1 ? first.name : `${first.name} and ${group.length - 1} more`;
    return { names, description: describe(first), hasEnded: first.hasEnded, count: group.length };
  });
}

/** Instances that did join have logs too, so failures come first, and then the logs that are least like the others. */
function excerptLines(logs: readonly BootLog[]): string[] {
  return groupAlike(logs, ({ text, isConsole }) => decisiveLines(text, isConsole).join('\n'))
    .map((group) => ({ ...group, suspicion: Number(group.hasEnded) + Number(FAILURE_WORDS.test(group.description)) }))
    .sort((one, other) => other.suspicion - one.suspicion || one.count - other.count)
    .slice(0, EXCERPTS_MAX)
    .flatMap(({ names, description }) => [`from the boot log of ${names}:`, ...description.split('\n').map((line) => `  ${line}`)]);
}

/** Returns a line that says where the logs are. A full disk must not prevent the teardown. */
function writeLogs(folder: string, logs: readonly BootLog[]): string {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    for (const { name, text } of logs) writeFileSync(join(folder, `${name.replace(/[^\w.-]+/g, '-')}.log`), `${text}\n`, { mode: 0o600 });
    return `saved ${plural(logs.length, 'boot log')} in ${folder}`;
  } catch (error) {
    return `cannot save the boot logs: ${(error as Error).message}`;
  }
}

/** Call before the teardown. Returns the lines to print, and does not reject when a provider or the disk fails. */
export async function saveBootLogs(context: BootLogContext, record: FleetRecord, options: BootLogOptions = {}): Promise<string[]> {
  if (options.signal?.aborted) return [];
  const logs = await fetchBootLogs(context, record, options);
  const redactor = createRedactor(context.prepared.scenario.secrets.values);
  const mask = (text: string): string =>
    stripVTControlCharacters(text)
      .split(/[\r\n]+/)
      .slice(-BOOT_LOG_LINES_MAX)
      .map((line) => sanitizeLine(redactKeys(redactor.text(line).replace(LAUNCH_SECRETS, MASK))))
      .join('\n');
  const fetched = logs.filter(({ text }) => text !== '').map((log) => ({ ...log, text: mask(log.text) }));
  const unavailable = logs.filter(({ text }) => text === '');
  const reasonLines = groupAlike(unavailable, ({ unavailableReason }) => sanitizeLine(unavailableReason))
    .slice(0, EXCERPTS_MAX)
    .map(({ names, description }) => `no boot log of ${names}: ${description}`);
  if (fetched.length === 0) return reasonLines;
  return [...excerptLines(fetched), ...reasonLines, writeLogs(join(context.runFolder, FOLDER), fetched)];
}
