// Finds or makes the build that goes into a program bundle.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { childEnvironment } from '../adapters/environment.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { entryPaths } from './entry-paths.ts';

/**
 * Returns a build of the running program: the one that this process was started from, or a fresh build of the sources
 * in `scratchFolder`, because an existing build may be stale. Fails with QUILT_BUNDLE_BUILD and the build's output.
 */
export function builtProgram(scratchFolder: string): Result<string> {
  const programFolder = dirname(entryPaths().node);
  if (existsSync(join(programFolder, 'worker.mjs'))) return ok(programFolder);
  const distFolder = join(scratchFolder, 'dist');
  const built = spawnSync(process.execPath, [join(dirname(programFolder), 'tools', 'build.ts'), '--out', distFolder], {
    encoding: 'utf8',
    env: childEnvironment(),
  });
  if (built.status === 0) return ok(distFolder);
  const message = `the program could not be built: ${built.stderr.trim() || built.error?.message}`;
  return fail({ code: 'QUILT_BUNDLE_BUILD', message, hint: 'install the build dependencies with npm ci' });
}
