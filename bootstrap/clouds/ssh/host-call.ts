// Calls a shell script on a host, and reads the lines of its response.

import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { CloudError } from '../../cloud.ts';
import type { Host } from './inventory.ts';

export interface HostResult {
  /** The script's output lines, without their prefix. */
  readonly lines: readonly string[];
  readonly error: CloudError | null;
}

export type HostCall = (host: Host, script: string) => Promise<HostResult>;

export type ReadOutput = (output: AsyncIterable<Buffer>) => Promise<unknown>;

/** Resolves to null if the script succeeded. `read` is called again if the script has to be repeated. */
export interface ScriptRunner {
  run(script: string, read: ReadOutput): Promise<CloudError | null>;
}

/** Prefix of the script's response lines, which separates them from the output of the programs that it starts. */
export const OUTPUT_PREFIX = 'quilt: ';

const OUTPUT_BYTES_MAX = 1024 * 1024;

/** Reads to the end, and keeps the beginning. */
export async function readText(output: AsyncIterable<Buffer>): Promise<string> {
  let kept: Buffer = Buffer.alloc(0);
  for await (const chunk of output) if (kept.length < OUTPUT_BYTES_MAX) kept = Buffer.concat([kept, chunk]);
  return kept.toString('utf8', 0, OUTPUT_BYTES_MAX);
}

export async function readLines(output: AsyncIterable<Buffer>): Promise<string[]> {
  const lines = (await readText(output)).split('\n').filter((line) => line.startsWith(OUTPUT_PREFIX));
  return lines.map((line) => line.slice(OUTPUT_PREFIX.length));
}

export async function callHost(runner: ScriptRunner, script: string): Promise<HostResult> {
  let lines: readonly string[] = [];
  const error = await runner.run(script, async (output) => {
    lines = await readLines(output);
  });
  return { lines, error };
}

/** Hosts that share a folder take its lock in turn, and each waits at most 20 s for it. */
const CONCURRENT_CALLS_MAX = 16;

/** Maps `work` over the items with limited concurrency, keeping their order. */
export function mapConcurrently<Item, Value>(items: readonly Item[], work: (item: Item) => Promise<Value>): Promise<Value[]> {
  const limit = limitConcurrency(CONCURRENT_CALLS_MAX);
  return Promise.all(items.map((item) => limit(() => work(item))));
}
