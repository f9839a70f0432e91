// Launches Debian's Chromium for tests. The sandbox is off because tests run as root, and /dev/shm is not used because
// it is small in containers.

import { type Browser, chromium } from 'playwright-core';
import { chromiumProgram, findExecutable } from '../../../node/app/doctor/checks.ts';

export const launchChromium = (): Promise<Browser> =>
  chromium.launch({
    executablePath: findExecutable(chromiumProgram()),
    args: ['--no-sandbox', '--disable-dev-shm-usage'],
  });
