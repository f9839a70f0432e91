// Writes and reads server-logs.json, which lists the server logs of a run with their problems, and holds the lines that
// belong to each example. The logs are searched once, when the run ends, so that no report has to read them.

import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fields, integerOf, listShape, textOf } from '../../base/binary/shape-check.ts';
import type { ServerLogSummary } from '../../results/schemas/summary-types.ts';
import { lineBlocks } from '../../results/storage/artifacts/line-blocks.ts';
import { ExampleLineFinder } from '../../results/storage/logs/example-lines.ts';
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
const logsShape = listShape(
  fields<ServerLogSummary>({ host: text, log: text, bytes: integerOf(0, Number.MAX_SAFE_INTEGER), problems: listShape(text, 1000) }),
  100_000,
);

/** The search ends early once `isOverdue` returns true. Throws errors of the file system. */
export async function writeServerLogIndex(runFolder: string, logs: readonly ServerLogSummary[], isOverdue: () => boolean): Promise<void> {
  const finder = new ExampleLineFinder(readExampleFiles(exampleFilesIn(runFolder)).examples);
  const searchedLogs = finder.hasIdentifiers() ? logs.filter(({ bytes }) => bytes > 0) : [];
  const searchAll = async (): Promise<boolean> => {
    for (const { host, log } of searchedLogs) {
      const path = join(runFolder, RUN_FILES.serverLogs, host, `${log}.log`);
      for await (const block of lineBlocks(createReadStream(path, { highWaterMark: READ_BYTES }))) {
        if (isOverdue()) return false;
        finder.search(`${host}/${log}`, block);
      }
    }
    return true;
  };
  const isComplete = await searchAll().catch(() => false);
  const index: ServerLogIndex = { logs, examples: searchedLogs.length === 0 ? {} : finder.results(!isComplete) };
  replaceFile(join(runFolder, RUN_FILES.serverLogIndex), `${JSON.stringify(index)}\n`, 0o600);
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
