// Starts a real web application on loopback, with its data in a temporary folder, and records a visit to it in Chromium.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type BrowserContext, chromium, type Request } from 'playwright-core';
import { chromiumProgram } from '../../../node/app/doctor/checks.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { type Daemon, startDaemon, whenReady } from '../daemon.ts';
import { freePort, isTcpPortListening } from '../ports.ts';
import { type Application, atHome, type Outcome, type Site } from './application.ts';

export interface RecordingLab extends Site {
  /** Performs the visit, and writes it as a HAR file with bodies and WebSocket messages. */
  record(path: string): Promise<void>;
  outcome(): Outcome;
  close(): Promise<void>;
}

/** For steps that take seconds on an idle machine. */
const STEP_TIMEOUT_MS = 120_000;

/** Playwright already turns off Chromium's background traffic. The resolver rule keeps the pages on loopback too. */
const CHROMIUM_ARGS = ['--disable-gpu', '--disable-software-rasterizer', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'];

const FETCH_THAT_WAITS = `{
  const browserFetch = fetch;
  window.fetch = async (...args) => {
    const response = await browserFetch(...args);
    await response.clone().arrayBuffer();
    await untilBodyIsRecorded(response.url);
    return response;
  };
}`;

/** Without these steps, chance decides which bodies are in the recording. */
async function keepBodies(context: BrowserContext): Promise<void> {
  // Chromium reports a request body that is a stream or a blob only if the request is intercepted.
  await context.route('**', (route) => route.continue());
  // Chromium discards response bodies when a page navigates, which some pages do as soon as `fetch` returns.
  const requests = new Map<string, Request>();
  context.on('request', (request) => requests.set(request.url(), request));
  await context.exposeFunction('untilBodyIsRecorded', async (url: string) => {
    const response = await requests.get(url)?.response();
    await Promise.allSettled([response?.body()]);
  });
  await context.addInitScript(FETCH_THAT_WAITS);
}

async function record(application: Application, baseURL: string, path: string): Promise<void> {
  const browser = await chromium.launch({ executablePath: findExecutable(chromiumProgram()), args: CHROMIUM_ARGS });
  try {
    const context = await browser.newContext({ baseURL, locale: 'en-US', reducedMotion: 'reduce', recordHar: { path, content: 'embed' } });
    context.setDefaultTimeout(STEP_TIMEOUT_MS);
    await keepBodies(context);
    await application.visit(await context.newPage());
    await context.close();
  } finally {
    await browser.close();
  }
}

export async function openRecordingLab(application: Application): Promise<RecordingLab> {
  const port = await freePort();
  const site = { folder: mkdtempSync(join(tmpdir(), 'quilt-site-')), port, url: `http://127.0.0.1:${port}` };
  let server: Daemon | undefined;
  const close = async (): Promise<void> => {
    await server?.stop();
    rmSync(site.folder, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    const command = await application.configure(site);
    // Twenty kernels that start at once must not starve the load generator.
    server = startDaemon('env', atHome(site, ['nice', ...command]), site.folder);
    await whenReady(server, () => isTcpPortListening(port), STEP_TIMEOUT_MS);
    await application.populate?.(site);
  } catch (error) {
    await close();
    throw error;
  }
  const log = server.output;
  return { ...site, record: (path) => record(application, site.url, path), outcome: () => application.outcome(site, log()), close };
}
