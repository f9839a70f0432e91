// Starts a Janus server for tests and benchmarks in an isolated network namespace, because it offers no candidates on
// loopback and must not reach any other host. It dies with the caller at the latest.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ADMIN_PORT, ADMIN_SECRET, type JanusSettings, janusConfigFiles, SOCKET_PORT } from './configuration.ts';
import { createVethLink, missingForVethLink } from './veth-link.ts';

export interface Janus {
  readonly pid: number;
  readonly host: string;
  /** Address of the caller's end of the veth link. */
  readonly localAddress: string;
  /** URL of the WebSocket API. */
  readonly url: string;
  readonly adminUrl: string;
  /** Sends an admin API request. `path` is /SESSION or /SESSION/HANDLE. */
  admin<Answer>(request: object, path?: string): Promise<Answer>;
  /** Returns the `handle_info` of every handle. */
  handles<Info>(): Promise<Info[]>;
  /** Returns the end of its log. */
  output(): string;
  stop(): Promise<void>;
}

const LOG_CHARACTERS = 100_000;
const READY_MS_MAX = 30_000;
const POLL_MS = 25;

/** Returns the missing prerequisite for starting Janus, or an empty string. */
export const missingForJanus = (): string => missingForVethLink('janus');

export async function startJanus(settings: JanusSettings = {}): Promise<Janus> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-janus-'));
  for (const [name, text] of Object.entries(janusConfigFiles(folder, settings))) writeFileSync(join(folder, name), text);
  const { host, localAddress, wrapCommand } = await createVethLink();
  const [program, ...args] = wrapCommand(['janus', '-o', '-F', folder]);
  const child = spawn(program, args);
  const exited = once(child, 'exit');
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (log = `${log}${data}`.slice(-LOG_CHARACTERS)));
  const janus: Janus = {
    pid: child.pid as number,
    host,
    localAddress,
    url: `ws://${host}:${SOCKET_PORT}`,
    adminUrl: `http://${host}:${ADMIN_PORT}/admin`,
    async admin<Answer>(request: object, path = '') {
      const body = JSON.stringify({ ...request, transaction: 'lab', admin_secret: ADMIN_SECRET });
      return (await (await fetch(janus.adminUrl + path, { method: 'POST', body })).json()) as Answer;
    },
    handles: () => handlesOf(janus),
    output: () => log,
    async stop() {
      child.kill('SIGKILL');
      await exited;
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    for (let waitedMs = 0; !(log.includes('WebSockets thread started') && log.includes('HTTP webserver started')); waitedMs += POLL_MS) {
      if (child.exitCode !== null || waitedMs > READY_MS_MAX) throw new Error(`Janus did not become ready: ${log}`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    return janus;
  } catch (error) {
    await janus.stop();
    throw error;
  }
}

async function handlesOf<Info>({ admin }: Janus): Promise<Info[]> {
  const found: Info[] = [];
  for (const session of (await admin<{ sessions: number[] }>({ janus: 'list_sessions' })).sessions) {
    for (const handle of (await admin<{ handles?: number[] }>({ janus: 'list_handles' }, `/${session}`)).handles ?? []) {
      const { info } = await admin<{ info?: Info }>({ janus: 'handle_info' }, `/${session}/${handle}`);
      if (info !== undefined) found.push(info);
    }
  }
  return found;
}
