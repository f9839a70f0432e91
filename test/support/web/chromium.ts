// Launches Debian's Chromium for tests. The sandbox is off because tests run as root, and /dev/shm is not used because
// it is small in containers. Without a GPU, Chromium would emulate one, which takes a third of a page's CPU time.

import { type Browser, chromium } from 'playwright-core';
import { chromiumProgram } from '../../../node/app/doctor/checks.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';

export const launchChromium = (): Promise<Browser> =>
  chromium.launch({
    executablePath: findExecutable(chromiumProgram()),
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu', '--disable-software-rasterizer'],
  });
