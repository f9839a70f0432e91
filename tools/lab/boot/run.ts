// `npm run test:boot`: builds the Debian base image if necessary, and runs the boot tests in an isolated network
// namespace. If the prerequisites are missing, it lists them and exits with 0, or with 1 under --required. `--kills N`
// also kills a launcher at N random moments, and `--suite trixie` boots Debian 13 instead of 12.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { childEnvironment } from '../../../node/adapters/environment.ts';
import { err, out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { baseDebian, missingForBoots, SUITES } from './base.ts';
import { inIsolatedNetwork } from './isolated-network.ts';

const rootPath = fileURLToPath(new URL('../../..', import.meta.url));

function main(): number {
  const { values, positionals } = parseArgs({
    options: {
      required: { type: 'boolean', default: false },
      kills: { type: 'string', default: '0' },
      suite: { type: 'string', default: SUITES[0] },
    },
    allowPositionals: true,
  });
  const suite = SUITES.find((name) => name === values.suite);
  if (suite === undefined) {
    err(`invalid --suite ${values.suite}: use one of ${SUITES.join(', ')}`);
    return EXIT.badConfiguration;
  }
  const missing = missingForBoots();
  if (missing !== '') {
    err(`SKIPPED, nothing tested: ${missing}`);
    return values.required ? 1 : 0;
  }
  out('preparing the Debian base image; the first build takes a minute');
  const base = baseDebian(suite);
  const tests = positionals.length > 0 ? positionals : ['test/integration/cloud/boot'];
  const vitest = [
    process.execPath,
    join(rootPath, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--config',
    'test/vitest.config.ts',
    '--no-file-parallelism',
  ];
  const [program, ...args] = inIsolatedNetwork([...vitest, ...tests]);
  const { status } = spawnSync(program, args, {
    cwd: rootPath,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: childEnvironment({ QUILT_BOOT_BASE: base, QUILT_BOOT_KILLS: values.kills }),
  });
  return status ?? 1;
}

process.exitCode = main();
