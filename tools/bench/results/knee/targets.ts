// Starts the targets of `knee` on loopback. Each knows its capacity without any result of quilt-swarm.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { killedWithParent } from '../../../../node/base/programs/setpriv.ts';
import { startDaemon, whenReady } from '../../../lab/daemon.ts';
import { limitOpenFiles } from '../../../lab/file-limit.ts';
import type { ServerSettings } from '../../../lab/limited-server.ts';
import { startConfBridge } from '../../../lab/mixers/confbridge.ts';
import { freePort } from '../../../lab/ports.ts';

export interface Target {
  /** The value of `${targets.service}` in the scenario. */
  readonly url: string;
  /** The scout always watches this process. */
  readonly pid: number;
  /** The `watch` of its scout.yaml. */
  readonly watch?: object;
  /** Returns the load that it can follow, in the unit of the ramp. It is called after the run. */
  knee?(): number | Promise<number>;
  stop(): Promise<void>;
}

interface ServerOptions extends ServerSettings {
  /** The scout scrapes the gauges of the pool. */
  readonly exportsPool?: boolean;
  /** Returns the knee for the mean service time that the server measured, which includes the lateness of its timers. */
  readonly kneeAt?: (serviceMs: number) => number;
}

const SERVER_FILE = join(import.meta.dirname, '../../../lab/limited-server.ts');

const exporterOf = (port: number, names: readonly string[]): object => ({
  exporters: { app: { url: `http://127.0.0.1:${port}/metrics`, series: Object.fromEntries(names.map((name) => [name, name])) } },
});

export async function startServer({ exportsPool = false, kneeAt, ...settings }: ServerOptions): Promise<Target> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const daemon = startDaemon('env', killedWithParent([process.execPath, SERVER_FILE, String(port), JSON.stringify(settings)]));
  await whenReady(daemon, () => daemon.output().includes('ready'));
  const serviceMs = async (): Promise<number> => Number(await (await fetch(`${url}/service-time`)).text());
  return {
    url,
    pid: daemon.pid,
    stop: daemon.stop,
    ...(exportsPool && { watch: exporterOf(port, ['pool_busy', 'pool_max', 'pool_waiting']) }),
    ...(kneeAt && { knee: async () => kneeAt(await serviceMs()) }),
  };
}

/** Leaves the target descriptors for this many connections. Each user keeps one open. */
export function limitConnections(target: Target, connectionCount: number): Target {
  limitOpenFiles(target.pid, connectionCount);
  return { ...target, knee: () => connectionCount };
}

/** Starts Asterisk ConfBridge with `maxcalls`, and an exporter of Asterisk's own count of calls. */
export async function startBridge(callsMax: number): Promise<Target> {
  const bridge = await startConfBridge(undefined, [`maxcalls=${callsMax}`]);
  const exporter = createServer(async (_, response) => {
    const status = await bridge.command('core show calls').catch(() => '');
    const [, active, max] = /(\d+) of (\d+) max active call/.exec(status) ?? [];
    if (active === undefined) response.writeHead(503).end();
    else response.end(`calls_active ${active}\ncalls_max ${max}\n`);
  });
  const port = await freePort();
  await once(exporter.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `sip:127.0.0.1:${bridge.sipPort}`,
    pid: bridge.pid,
    watch: exporterOf(port, ['calls_active', 'calls_max']),
    knee: () => callsMax,
    async stop() {
      exporter.close();
      await bridge.stop();
    },
  };
}
