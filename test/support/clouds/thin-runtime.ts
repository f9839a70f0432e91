// Makes `launch` pack a script that starts this machine's Node, instead of a copy of Node. Compressing and extracting that copy
// is much of the cost of a launch on the `local` cloud. The first test of launch.test.ts, the package, SSH and Kubernetes
// tests and the boot lab send the real runtime.

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import { buildFolder } from '../shared-build.ts';

/** Returns the environment in which the shared build finds the script as its pinned runtime (bootstrap/bundle/runtime.ts). */
export function thinRuntimeEnvironment(instanceVariables: Readonly<Record<string, string>> = {}): { NODE_PATH: string } {
  const packages = mkdtempSync(join(buildFolder(), 'runtime-'));
  const folder = join(packages, `node-linux-${process.arch}`);
  mkdirSync(join(folder, 'bin'), { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ version: process.versions.node }));
  // An instance has a clean environment, in which the AWS SDK would ask the test machine's metadata service for credentials.
  const variables = Object.entries({ AWS_EC2_METADATA_DISABLED: 'true', ...instanceVariables }).map((pair) => pair.join('='));
  writeFileSync(join(folder, 'bin', 'node'), `#!/bin/sh\nexport ${shellJoin(...variables)}\nexec ${shellJoin(process.execPath)} "$@"\n`, {
    mode: 0o755,
  });
  return { NODE_PATH: packages };
}
