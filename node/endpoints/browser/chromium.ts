// Starts Chromium. Like any external program it exits with the worker, and Playwright controls it over pipes, so no
// debugging port is open. The sessions of a group share one process in each worker, unless they run Selenium scripts.

import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type { Browser, BrowserType } from 'playwright-core';
import type { GroupContext } from '../../api/endpoint.ts';
import { CHROMIUM, type ExternalProgram, installationOf } from '../../base/programs/known-programs.ts';
import { type Program, startProgram } from '../../base/programs/program.ts';
import { startAllowlistProxy } from './allowlist-proxy.ts';
import { DevToolsPipe } from './devtools-pipe.ts';
import type { BrowserOptions } from './options.ts';

export const INSTALL_HINT = `${installationOf(CHROMIUM)}, or set the executable with \`chromium\``;

export const chromiumOf = ({ chromium }: Pick<BrowserOptions, 'chromium'>): ExternalProgram =>
  chromium === undefined ? CHROMIUM : { name: chromium, commands: [chromium] };

const EXIT_CODE_NOT_FOUND = 127;
/** Runs the first installed program listed in $0 (one per line), with the pipes on the file descriptors that Chromium expects. */
const LAUNCHER = `IFS='\n'; for name in $0; do command -v "$name" >/dev/null && exec "$name" "$@" 3<&0 4>&1 </dev/null >&2; done; exit ${EXIT_CODE_NOT_FOUND}`;
export const START_MS_MAX = 60_000;
const LOG_BYTES_MAX = 1024 * 1024;

const FLAGS = [
  '--headless',
  '--remote-debugging-pipe',
  '--no-startup-window',
  '--no-first-run',
  '--password-store=basic',
  // On macOS, Chrome would ask for the password of the Keychain.
  '--use-mock-keychain',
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

/**
 * Uses require so that the package stays outside the bundle. Call it during preparation, because the first call blocks the
 * worker for half a second.
 */
export const loadPlaywright = (): BrowserType => createRequire(import.meta.url)('playwright-core').chromium;

export interface ChromiumInit {
  readonly profile: string;
  readonly proxyUrl: string;
  /** The group's flags take precedence over these. */
  readonly flags: readonly string[];
}

export interface ChromiumProcess {
  readonly program: Program;
  readonly pipe: DevToolsPipe;
  /** Rejects with a user-facing message if Chromium does not start. */
  readonly browser: Promise<Browser>;
}

export function startChromium(group: GroupContext<BrowserOptions>, { profile, proxyUrl, flags }: ChromiumInit): ChromiumProcess {
  const logPath = join(group.workFolder, `${group.group}-chromium-${process.pid}.log`);
  const instanceFlags = [`--user-data-dir=${profile}`, `--proxy-server=${proxyUrl}`, `--proxy-bypass-list=${NO_BYPASS}`];
  const command = ['/bin/sh', '-c', LAUNCHER, chromiumOf(group.options).commands.join('\n'), ...flags, ...flagsOf(group), ...instanceFlags];
  const program = startProgram({ command, folder: group.scenarioFolder, logPath, logBytesMax: LOG_BYTES_MAX, redactor: group.redactor });
  const pipe = new DevToolsPipe(program);
  const connect = async (): Promise<Browser> => {
    const connected = loadPlaywright().connectOverCDP(pipe.transport, { timeout: START_MS_MAX, artifactsDir: profile, noDefaults: true });
    const browser = await Promise.race([connected.catch(() => null), program.ended.then(() => null)]);
    if (browser !== null) return browser;
    program.kill();
    const { code, description } = await program.ended;
    throw new Error(
      code === EXIT_CODE_NOT_FOUND
        ? `Chromium is not installed on this node: ${INSTALL_HINT}`
        : `Chromium did not start (${description}): see ${logPath}`,
    );
  };
  return { program, pipe, browser: connect() };
}

export interface Chromium {
  /** Rejects with a user-facing message if Chromium does not start. */
  readonly browser: () => Promise<Browser>;
  readonly close: () => Promise<void>;
}

/**
 * The shared process starts with the first session and restarts after a crash. Its own background requests go to a proxy
 * that rejects everything.
 */
export async function prepareChromium(group: GroupContext<BrowserOptions>): Promise<Chromium> {
  loadPlaywright();
  const denyAllProxy = await startAllowlistProxy({ isAllowed: () => false }, null);
  let running: { program: Program; browser: Promise<Browser>; cleanedUp: Promise<void> } | null = null;

  const start = (): NonNullable<typeof running> => {
    const profile = mkdtempSync(resolve(group.workFolder, '.chromium-'));
    const { program, browser } = startChromium(group, { profile, proxyUrl: denyAllProxy.url, flags: [] });
    const cleanedUp = program.ended.then(async () => {
      running = null;
      await Promise.allSettled([rm(profile, { recursive: true, maxRetries: 3 })]);
    });
    return { program, browser, cleanedUp };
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
