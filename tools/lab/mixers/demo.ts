// `npm run demo:meeting`: runs scenarios/hybrid-meeting.yaml against Asterisk. Extra arguments are passed to the run, so
// `-- -e pin=9999` shows a failure. It exits with the run's code, or with 104 if Asterisk is not installed.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { err } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { ASTERISK_IMAGE, canRunAsterisk } from '../asterisk.ts';
import { debianFolder } from '../boot/debian.ts';
import { startHybridMeetingLab } from './hybrid-meeting.ts';

const PROGRAM = fileURLToPath(new URL('../../../node/quilt-swarm.mjs', import.meta.url));

async function demo(): Promise<number> {
  if (!canRunAsterisk || !existsSync(debianFolder(ASTERISK_IMAGE))) {
    err('demo: this needs Asterisk, which npm run test:setup installs on Debian for x64');
    return EXIT.badConfiguration;
  }
  const lab = await startHybridMeetingLab();
  try {
    // Ctrl-C reaches the run too, which then drains and prints its summary.
    process.on('SIGINT', () => {});
    const args = [PROGRAM, ...lab.args, ...process.argv.slice(2)];
    const run = spawn(process.execPath, args, { stdio: 'inherit' });
    const [exitCode] = await once(run, 'exit');
    return exitCode ?? EXIT.internalFault;
  } finally {
    await lab.stop();
  }
}

process.exitCode = await demo();
