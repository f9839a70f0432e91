// `npm run test:no-proc`: runs `npm test` with the same arguments, but without /proc. The shared build stays in this process,
// because the Linux build of the TypeScript compiler finds its own files through /proc.

import { spawn } from 'node:child_process';
import setup from './run-setup.ts';

const tearDown = setup();
const command = [process.execPath, 'tools/run-tests.ts', ...process.argv.slice(2)];
spawn('tools/lab/without-proc.sh', command, { stdio: 'inherit' }).once('close', (code) => {
  tearDown?.();
  process.exitCode = code ?? 1;
});
