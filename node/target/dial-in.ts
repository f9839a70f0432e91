// Starts and stops the SIP and H.323 servers. They share one UDP network and one media hub, so their callers hear each
// other. H.323 is loaded only if a port is configured, because its tables are slow to build.

import { lookup } from 'node:dns/promises';
import { createUdpNetwork } from '../protocols/media/udp/network.ts';
import type { UdpNetwork } from '../protocols/media/udp/udp.ts';
import { MediaHub } from './calls/media.ts';
import type { TargetService } from './service.ts';
import { startSip } from './sip/server.ts';

export interface CallComponents {
  readonly service: TargetService;
  readonly network: UdpNetwork;
  readonly media: MediaHub;
  /** IP literal to listen on. */
  readonly host: string;
}

export interface CallServer {
  /** Ends all calls, and waits up to drainMsMax for the callers to acknowledge. */
  stop(): Promise<void>;
}

/**
 * Starts the servers and fills in `service.ports`. Returns null if calls are disabled, and rejects with the system
 * error if a port is unavailable.
 */
export async function startDialIn(service: TargetService): Promise<CallServer | null> {
  const { clock, options } = service;
  const hasH323 = options.h323Port !== null || options.gatekeeperPort !== null;
  if (options.sip === 'off' && !hasH323) return null;
  const { address: host } = await lookup(options.host);
  const network = createUdpNetwork({ nowMs: clock.nowMs });
  const media = new MediaHub(service, network, host);
  const components = { service, network, media, host };
  const servers: CallServer[] = [];

  async function stop(): Promise<void> {
    await Promise.all(servers.map((server) => server.stop()));
    media.stop();
    network.close();
  }

  try {
    if (options.sip === 'on') servers.push(await startSip(components));
    if (hasH323) {
      const { startH323 } = await import('./h323/server.ts');
      servers.push(await startH323(components));
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { stop };
}
