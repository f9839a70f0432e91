// Builds the commands of Selenium scripts for tests, with npm's selenium-webdriver.

import { createRequire } from 'node:module';

const { resolve } = createRequire(import.meta.url);

/** `body` can call `start(options)` for a driver, and `stay()` to sleep until the endpoint leaves. */
export const seleniumCommand = (body: string): string[] => [
  'node',
  '-e',
  `const { Builder, By, until } = require(${JSON.stringify(resolve('selenium-webdriver'))});
  const { Options } = require(${JSON.stringify(resolve('selenium-webdriver/chrome'))});
  const { FileDetector } = require(${JSON.stringify(resolve('selenium-webdriver/remote'))});
  const assert = require('node:assert/strict');
  const start = (options = new Options()) => new Builder().forBrowser('chrome').setChromeOptions(options).build();
  const stay = () => new Promise((resolve) => setTimeout(resolve, 600_000));
  const url = process.env.QUILT_URL;
  (async () => { ${body} })();`,
];

/** Opens the page and stays on it. */
export const VISIT = 'await start().get(url); await stay();';
