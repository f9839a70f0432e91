// Writes and reads server-logs.json, which lists the server logs of a run with their problems, and holds the lines that
// belong to each example and finding. The logs are searched once, when the run ends, so that no report has to read them.

import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fields, integerOf, listShape, optionalShape, textOf } from '../../base/binary/shape-check.ts';
import type { LogQuestion } from '../../results/explain/log-lines.ts';
import type { ServerLogSummary } from '../../results/schemas/summary-types.ts';
import { lineBlocks } from '../../results/storage/artifacts/line-blocks.ts';
import { ExampleLineFinder } from '../../results/storage/logs/example-lines.ts';
import { FrequentLineFinder } from '../../results/storage/logs/frequent-line.ts';
import { isExampleLog, type StoredExamples } from '../../stats/examples/example-file.ts';
import type { ExampleLog } from '../../stats/examples/example-types.ts';
import { exampleFilesIn, readExampleFiles } from '../examples/read-examples.ts';
import { RUN_FILES, replaceFile } from '../run-folder.ts';

export interface ServerLogIndex {
  readonly logs: readonly ServerLogSummary[];
  /** By example ID. */
  readonly examples: Readonly<Record<string, ExampleLog>>;
}

/** The host of a problem that concerns all of them. The name of a real one has no space. */
export const ALL_HOSTS = 'the servers';

const NO_LOGS: ServerLogIndex = { logs: [], examples: {} };
const READ_BYTES = 512 * 1024;

const text = textOf(10_000);
const size = integerOf(0, Number.MAX_SAFE_INTEGER);
const frequentLinesShape = listShape(
  fields({ atMs: integerOf(-Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER), text, count: size }),
  100,
);
const logsShape = listShape(
  fields<ServerLogSummary>({
    host: text,
    log: text,
    bytes: size,
    problems: listShape(text, 1000),
    frequentLines: optionalShape(frequentLinesShape),
  }),
  100_000,
);

/**
 * Returns the logs with the lines that answer the `questions`. The search ends early once `isOverdue` returns true. Throws errors
 * of the file system.
 */
export async function writeServerLogIndex(
  runFolder: string,
  logs: readonly ServerLogSummary[],
  isOverdue: () => boolean,
  questions: readonly LogQuestion[] = [],
): Promise<readonly ServerLogSummary[]> {
  /** Returns whether it reached the end. */
  const read = async ({ host, log }: ServerLogSummary, onBlock: (block: Buffer) => void): Promise<boolean> => {
    const path = join(runFolder, RUN_FILES.serverLogs, host, `${log}.log`);
    for await (const block of lineBlocks(createReadStream(path, { highWaterMark: READ_BYTES }))) {
      if (isOverdue()) return false;
      onBlock(block);
    }
    return true;
  };
  const finder = new ExampleLineFinder(readExampleFiles(exampleFilesIn(runFolder)).examples);
  const searchedLogs = finder.hasIdentifiers() ? logs.filter(({ bytes }) => bytes > 0) : [];
  const searchAll = async (): Promise<boolean> => {
    for (const each of searchedLogs) if (!(await read(each, (block) => finder.search(`${each.host}/${each.log}`, block)))) return false;
    return true;
  };
  const isComplete = await searchAll().catch(() => false);
  const withFrequentLines = async (summary: ServerLogSummary): Promise<ServerLogSummary> => {
    const own = questions.filter(({ host, log }) => host === summary.host && log === summary.log);
    if (own.length === 0) return summary;
    const finders = own.map((question) => ({ atMs: question.atMs, lines: new FrequentLineFinder(question) }));
    const isRead = await read(summary, (block) => finders.map(({ lines }) => lines.count(block))).catch(() => false);
    const frequentLines = finders.flatMap(({ atMs, lines }) => {
      const line = isRead ? lines.result() : undefined;
      return line === undefined ? [] : { atMs, ...line };
    });
    return { ...summary, frequentLines };
  };
  const examples = searchedLogs.length === 0 ? {} : finder.results(!isComplete);
  const index: ServerLogIndex = { logs: await Promise.all(logs.map(withFrequentLines)), examples };
  replaceFile(join(runFolder, RUN_FILES.serverLogIndex), `${JSON.stringify(index)}\n`, 0o600);
  return index.logs;
}

/** Never throws. A damaged file is returned as a problem of the logs. */
export function readServerLogIndex(path: string | undefined): ServerLogIndex {
  if (path === undefined || !existsSync(path)) return NO_LOGS;
  try {
    const index = JSON.parse(readFileSync(path, 'utf8')) as ServerLogIndex;
    if (logsShape(index.logs) && Object.values(index.examples).every(isExampleLog)) return index;
  } catch {
    // It is reported like an invalid file.
  }
  const problems = [`${RUN_FILES.serverLogIndex} is damaged, so it is unknown whether they are complete`];
  return { logs: [{ host: ALL_HOSTS, log: '', bytes: 0, problems }], examples: {} };
}

/** `folder` is a run folder or the data folder of a seed. */
export const serverLogIndexIn = (folder: string): ServerLogIndex =>
  readServerLogIndex([folder, join(folder, 'report')].map((each) => join(each, RUN_FILES.serverLogIndex)).find(existsSync));

export function withServerLines(stored: StoredExamples, index: ServerLogIndex): StoredExamples {
  const logs = new Map(Object.entries(index.examples));
  const examples = stored.examples.map((example) => {
    const serverLog = logs.get(example.id);
    return serverLog === undefined ? example : { ...example, serverLog };
  });
  return { ...stored, examples };
}
