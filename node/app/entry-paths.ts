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

export function entryPaths(moduleUrl: string = import.meta.url) {
  const pathOf = (source: string, built: string): string => fileURLToPath(new URL(moduleUrl.endsWith('.ts') ? source : built, moduleUrl));
  return {
    /** Run with process.execPath and a command. */
    node: pathOf('../quilt-swarm.mjs', './quilt-swarm.mjs'),
    /** Run with fork. */
    worker: pathOf('../runtime/worker/worker.ts', './worker.mjs'),
    /** The watchdog of a fault on a scout's host. */
    watchdog: pathOf('./faults/watchdog-main.ts', './watchdog.mjs'),
    /** Run as a worker thread. */
    statistics: pathOf('./statistics-main.ts', './statistics.mjs'),
    /** Reads a media container. */
    demuxer: pathOf('./media/demuxer-main.ts', './demuxer.mjs'),
    /** The folder of the built-in clip. */
    clips: pathOf('./media/clips', './clips'),
  };
}

/** A checkout and the npm package have a folder of scenarios. A bundle has only the copy in dist/. */
export function demoScenarioPath(moduleUrl: string = import.meta.url): string {
  const example = new URL(moduleUrl.endsWith('.ts') ? '../../scenarios/demo.yaml' : '../scenarios/demo.yaml', moduleUrl);
  return fileURLToPath(existsSync(example) ? example : new URL('./demo.yaml', moduleUrl));
}
