// Finds or makes the build that goes into a program bundle.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { childEnvironment } from '../adapters/environment.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { entryPaths } from './entry-paths.ts';

/**
 * Returns a build of the running program: the one that this process was started from, or a fresh build of the sources
 * in `scratchFolder`, because an existing build may be stale. Fails with QUILT_BUNDLE_BUILD and the build's output.
 */
export async function builtProgram(scratchFolder: string): Promise<Result<string>> {
  const programFolder = dirname(entryPaths().node);
  if (existsSync(join(programFolder, 'worker.mjs'))) return ok(programFolder);
  const distFolder = join(scratchFolder, 'dist');
  const buildArgs = [join(dirname(programFolder), 'tools', 'build.ts'), '--out', distFolder];
  return new Promise((resolve) => {
    execFile(process.execPath, buildArgs, { env: childEnvironment() }, (error, _stdout, stderr) => {
      if (error === null) return resolve(ok(distFolder));
      const message = `the program could not be built: ${stderr.trim() || error.message}`;
      resolve(fail({ code: 'QUILT_BUNDLE_BUILD', message, hint: 'install the build dependencies with npm ci' }));
    });
  });
}
