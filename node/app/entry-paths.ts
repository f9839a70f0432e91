// Locates the entry points of the processes that a node starts, so that they run the same build. From the sources these
// are node/quilt-swarm.mjs and the TypeScript entry files; in a build they are the files that tools/build.ts writes to
// dist/. This module's own URL shows which case applies.

import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The first argument that makes the program act as the compiler of scripts and plug-ins. */
export const COMPILER_COMMAND = '--internal-compiler';

/** The hidden command that runs an output plug-in. */
export const OUTPUT_COMMAND = '__output';

/** The hidden command that renders the HTML report of a large run. */
export const REPORT_COMMAND = '__report';

export interface EntryPaths {
  /** Run with process.execPath and a command. */
  node: string;
  /** Run with fork. */
  worker: string;
  /** The watchdog of a fault on a scout's host. */
  watchdog: string;
  /** Run as a worker thread. */
  statistics: string;
  /** Reads a media container. */
  demuxer: string;
  /** The folder of the built-in clip. */
  clips: string;
}

export function entryPaths(moduleUrl: string = import.meta.url): EntryPaths {
  const isSource = moduleUrl.endsWith('.ts');
  return {
    node: fileURLToPath(new URL(isSource ? '../quilt-swarm.mjs' : './quilt-swarm.mjs', moduleUrl)),
    worker: fileURLToPath(new URL(isSource ? '../runtime/worker/worker.ts' : './worker.mjs', moduleUrl)),
    watchdog: fileURLToPath(new URL(isSource ? './faults/watchdog-main.ts' : './watchdog.mjs', moduleUrl)),
    statistics: fileURLToPath(new URL(isSource ? './statistics-main.ts' : './statistics.mjs', moduleUrl)),
    demuxer: fileURLToPath(new URL(isSource ? './media/demuxer-main.ts' : './demuxer.mjs', moduleUrl)),
    clips: fileURLToPath(new URL(isSource ? './media/clips' : './clips', moduleUrl)),
  };
}

/** A checkout and the npm package have a folder of scenarios. A bundle has only the copy in dist/. */
export function demoScenarioPath(moduleUrl: string = import.meta.url): string {
  const example = new URL(moduleUrl.endsWith('.ts') ? '../../scenarios/demo.yaml' : '../scenarios/demo.yaml', moduleUrl);
  return fileURLToPath(existsSync(example) ? example : new URL('./demo.yaml', moduleUrl));
}
