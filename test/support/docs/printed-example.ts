// Runs an example of the manual as a reader would: its files are saved in an empty folder, and bash runs its commands there.
// `quilt-swarm` is a script on PATH that starts this checkout's program. The only change to the text is a free port for 8080.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { SwarmHarness } from '../swarm/swarm-harness.ts';
import { type Block, blocksOf } from './docs.ts';
import { guide, read } from './pages.ts';

export interface ExampleFolder {
  readonly path: string;
  /** Runs a script as CI servers do: the first failing line ends it. */
  bash(script: string, environment?: Readonly<Record<string, string>>): Promise<{ status: number | null; shown: string }>;
}

export const printedBlocks = (page: string, port: number | string): Block[] => blocksOf(read(guide(page)).replaceAll('8080', String(port)));

/** Saves each block that begins with a file name, such as `# scout.yaml`. `programs` has the scripts of further commands by name. */
export function createExampleFolder(
  harness: SwarmHarness,
  blocks: readonly Block[],
  programs: Readonly<Record<string, string>> = {},
): ExampleFolder {
  const path = mkdtempSync(join(harness.folder, 'example-'));
  for (const block of blocks) {
    const name = /^# (\S+\.yaml)\n/.exec(block.text)?.[1];
    if (name !== undefined) writeFileSync(join(path, name), block.text);
  }
  const bin = `${path}-bin`;
  mkdirSync(bin);
  const scripts = { ...programs, 'quilt-swarm': `exec '${process.execPath}' '${harness.dist}/quilt-swarm.mjs' "$@"` };
  for (const [name, line] of Object.entries(scripts)) writeFileSync(join(bin, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  return {
    path,
    async bash(script, environment = {}) {
      const env = { ...process.env, ...harness.environment, PATH: [bin, process.env.PATH].join(delimiter), ...environment };
      const child = spawn('bash', ['-eo', 'pipefail', '-c', script], { cwd: path, env, stdio: ['ignore', 'pipe', 'pipe'] });
      const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
      const [out, err, status] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
      return { status, shown: out + err };
    },
  };
}
