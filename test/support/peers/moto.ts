// Runs moto, an independent imitation of the AWS APIs, on loopback.

import { type Daemon, startDaemon, whenReady } from './daemon.ts';
import { freePort, isTcpPortListening } from './ports.ts';

export interface Moto extends Daemon {
  /** The variables that send every AWS request to this server. */
  readonly environment: Readonly<Record<string, string>>;
}

export async function startMoto(): Promise<Moto> {
  const port = await freePort();
  const daemon = startDaemon('moto_server', ['--host', '127.0.0.1', '--port', String(port)]);
  await whenReady(daemon, () => isTcpPortListening(port), 50_000);
  const environment = { AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`, AWS_ACCESS_KEY_ID: 'testing', AWS_SECRET_ACCESS_KEY: 'testing' };
  return { ...daemon, environment };
}
