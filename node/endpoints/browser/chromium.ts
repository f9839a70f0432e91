// Manages the Chromium process of one group in one worker. It starts with the first session and restarts after a crash.
// Like any external program it exits with the worker, and Playwright controls it over pipes, so no debugging port is
// open. Chromium's own background requests go to a proxy that rejects everything.

import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type { Browser, BrowserType, ConnectOverCDPTransport } from 'playwright-core';
import type { GroupContext } from '../../api/endpoint.ts';
import { type Program, startProgram } from '../../base/programs/program.ts';
import { startAllowlistProxy } from './allowlist-proxy.ts';
import type { BrowserOptions } from './options.ts';

/** The headless shell comes first because it uses half as much CPU. */
const PROGRAMS = ['chromium-headless-shell', 'chrome-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
export const INSTALL_HINT = 'apt-get install chromium-headless-shell, or set the executable with `chromium`';

export const chromiumCandidates = ({ chromium }: BrowserOptions): readonly string[] => (chromium === undefined ? PROGRAMS : [chromium]);

const EXIT_CODE_NOT_FOUND = 127;
/** Runs the first installed program listed in $0 (one per line), with the pipes on the file descriptors that Chromium expects. */
const LAUNCHER = `IFS='\n'; for name in $0; do command -v "$name" >/dev/null && exec "$name" "$@" 3<&0 4>&1 </dev/null >&2; done; exit ${EXIT_CODE_NOT_FOUND}`;
const START_MS_MAX = 60_000;
const LOG_BYTES_MAX = 1024 * 1024;

const FLAGS = [
  '--headless',
  '--remote-debugging-pipe',
  '--no-startup-window',
  '--no-first-run',
  '--password-store=basic',
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--disable-breakpad',
  '--disable-background-networking',
  '--disable-component-update',
  // These features would bypass the proxy over UDP.
  '--disable-quic',
  '--disable-features=WebRtcHideLocalIpsWithMdns,MediaRouter',
  // Treat every page as a foreground page.
  '--disable-background-timer-throttling',
  '--disable-renderer-backgrounding',
  '--autoplay-policy=no-user-gesture-required',
  '--mute-audio',
  '--use-fake-ui-for-media-stream',
  '--use-fake-device-for-media-stream=fps=30',
];

/** By default, Chromium bypasses the proxy for loopback and link-local addresses. */
export const NO_BYPASS = '<-loopback>';

function flagsOf({ options: { camera, microphone, flags }, scenarioFolder }: GroupContext<BrowserOptions>): string[] {
  return [
    ...FLAGS,
    // Chromium has no sandbox for root and refuses to start without this flag.
    ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    ...(camera === undefined ? [] : [`--use-file-for-fake-video-capture=${resolve(scenarioFolder, camera)}`]),
    ...(microphone === undefined ? [] : [`--use-file-for-fake-audio-capture=${resolve(scenarioFolder, microphone)}`]),
    ...flags,
  ];
}

/** The DevTools pipe protocol: NUL-terminated JSON messages. */
function transportOf(program: Program): ConnectOverCDPTransport {
  const transport: ConnectOverCDPTransport = {
    send: (message) => program.stdin.write(`${JSON.stringify(message)}\0`),
    close: program.kill,
  };
  const deliver = (text: string): void => {
    try {
      transport.onmessage?.(JSON.parse(text));
    } catch {
      program.kill();
    }
  };
  let partial = '';
  program.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    const texts = chunk.split('\0');
    texts[0] = partial + texts[0];
    partial = texts.pop() ?? '';
    // Playwright expects the promises of one message to settle before the next message arrives.
    for (const text of texts) setImmediate(deliver, text);
  });
  void program.ended.then(() => setImmediate(() => transport.onclose?.()));
  return transport;
}

export interface Chromium {
  /** Rejects with a user-facing message if Chromium does not start. */
  readonly browser: () => Promise<Browser>;
  readonly close: () => Promise<void>;
}

export async function prepareChromium(group: GroupContext<BrowserOptions>): Promise<Chromium> {
  // Loaded with require so that the package stays outside the bundle, and during preparation because loading blocks the
  // worker for half a second.
  const driver: BrowserType = createRequire(import.meta.url)('playwright-core').chromium;
  const denyAllProxy = await startAllowlistProxy({ isAllowed: () => false }, null);
  const logPath = join(group.workFolder, `${group.group}-chromium-${process.pid}.log`);
  let running: { program: Program; browser: Promise<Browser>; cleanedUp: Promise<void> } | null = null;

  const connect = async (program: Program, artifactsDir: string): Promise<Browser> => {
    const ended = program.ended.then(() => null);
    const browser = await Promise.race([
      driver.connectOverCDP(transportOf(program), { timeout: START_MS_MAX, artifactsDir }).catch(() => null),
      ended,
    ]);
    if (browser !== null) return browser;
    program.kill();
    const { code, description } = await program.ended;
    throw new Error(
      code === EXIT_CODE_NOT_FOUND
        ? `Chromium is not installed on this node: ${INSTALL_HINT}`
        : `Chromium did not start (${description}): see ${logPath}`,
    );
  };
  const start = (): NonNullable<typeof running> => {
    const profile = mkdtempSync(resolve(group.workFolder, '.chromium-'));
    const instanceFlags = [`--user-data-dir=${profile}`, `--proxy-server=${denyAllProxy.url}`, `--proxy-bypass-list=${NO_BYPASS}`];
    const command = ['/bin/sh', '-c', LAUNCHER, chromiumCandidates(group.options).join('\n'), ...flagsOf(group), ...instanceFlags];
    const program = startProgram({ command, folder: group.scenarioFolder, logPath, logBytesMax: LOG_BYTES_MAX, redactor: group.redactor });
    const cleanedUp = program.ended.then(async () => {
      running = null;
      await Promise.allSettled([rm(profile, { recursive: true, maxRetries: 3 })]);
    });
    return { program, browser: connect(program, profile), cleanedUp };
  };
  return {
    browser() {
      running ??= start();
      return running.browser;
    },
    async close() {
      denyAllProxy.close();
      running?.program.kill();
      await running?.cleanedUp;
    },
  };
}
