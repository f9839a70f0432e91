// The embedded system under test, for the demo and the tests: a small conferencing service with an HTTP API, signaling
// rooms, SIP and H.323 with media, webcasts with live streams, and WebRTC. This file starts and stops its components.
// On stop, requests in flight finish, room sockets are closed and calls are ended; whatever remains after drainMsMax is
// terminated and counted.

import type { Server } from 'node:http';
import fastify, { type FastifyError, type FastifyInstance } from 'fastify';
import { loadRoutes } from './api.ts';
import { systemClock, type TargetClock } from './clock.ts';
import { controlRoutes, targetStats } from './control.ts';
import type { TargetStats } from './counters.ts';
import { startDialIn } from './dial-in.ts';
import { openStreams } from './hls/streams.ts';
import { loadMixerCodecs } from './mixer/codecs.ts';
import { checkOptions, type TargetOptions } from './options.ts';
import { CLOSE_CODES } from './room-protocol.ts';
import { sweepRooms } from './rooms.ts';
import { TargetService } from './service.ts';
import { closeChannels } from './sockjs/channels.ts';
import { holdStoreSession } from './store.ts';
import { UpgradeHandler } from './upgrade.ts';
import { Webcasts } from './webcast/webcasts.ts';
import { stopWebrtc, webrtcOf } from './webrtc/routes.ts';

export interface StopReport {
  /** Requests and sockets that were terminated because they did not finish within drainMsMax. */
  requestsCut: number;
  socketsCut: number;
}

export interface Target {
  readonly url: string;
  readonly wsUrl: string;
  /** UDP and TCP port on the same host, or null with `sip: 'off'`. */
  readonly sipPort: number | null;
  /** TCP port, or null unless this port or the gatekeeper's was requested. */
  readonly h323Port: number | null;
  /** UDP port, or null unless it was requested. */
  readonly gatekeeperPort: number | null;
  stats(): TargetStats;
  /** Loads what the first calls would otherwise load, during which all requests would wait. */
  warmUp(): Promise<void>;
  /** Drains and closes the target. Repeated calls return the same promise. */
  stop(): Promise<StopReport>;
}

const BODY_BYTES_MAX = 65_536;
/** Accept queue for connection spikes. Linux caps it at net.core.somaxconn (4096). */
const BACKLOG = 4096;

/** Adds at most this much time to a stop. */
const IDLE_SWEEP_MS = 20;

/** Builds the HTTP server without listening, so that tests can inject requests. */
export function buildHttp(service: TargetService): FastifyInstance {
  const http = fastify({ logger: false, bodyLimit: BODY_BYTES_MAX, routerOptions: { ignoreTrailingSlash: true } });
  http.setErrorHandler((error: FastifyError, _request, reply) => {
    const status = error.statusCode ?? 500;
    return reply.code(status).send({ error: status < 500 ? 'bad_request' : 'internal', message: error.message });
  });
  http.register(controlRoutes, { service });
  http.register(loadRoutes, { service });
  return http;
}

/** Starts a target. Rejects with the system error if it cannot listen, and with a list of errors if the options are invalid. */
export async function startTarget(options: Partial<TargetOptions> = {}, clock: TargetClock = systemClock): Promise<Target> {
  const checked = checkOptions(options);
  if (!checked.ok) throw new TypeError(checked.errors.join('; '));
  const service = new TargetService(checked.value, clock);
  const http = buildHttp(service);
  const server = http.server as Server;
  server.maxConnections = service.options.connectionsMax;
  server.on('drop', () => {
    service.counters.refused.connections += 1;
  });
  const upgrades = new UpgradeHandler(service, server);
  const streams = openStreams(service, server);
  const { host, port, storeHost, storePort } = service.options;
  const dialIn = await startDialIn(service);
  const url = await http.listen({ host, port, backlog: BACKLOG }).catch(async (error: unknown) => {
    await dialIn?.stop();
    throw error;
  });
  service.webcasts = new Webcasts(service);
  const stopHeartbeat = clock.every(service.options.heartbeatMs, () => sweepRooms(service));
  const closeStoreSession = storePort === null ? null : holdStoreSession(service, storeHost, storePort);

  async function stopAll(): Promise<StopReport> {
    const mediaStopped = Promise.all([dialIn?.stop(), stopWebrtc(service)]);
    streams.stop();
    service.webcasts?.stop();
    closeChannels(service, CLOSE_CODES.goingAway, 'server is stopping');
    upgrades.goAway(CLOSE_CODES.goingAway, 'server is stopping');
    const closed = http.close();
    // Keep-alive connections that were busy when the server closed become idle later, and would keep it open.
    const stopSweeping = service.clock.every(IDLE_SWEEP_MS, () => server.closeIdleConnections());
    const isDrained = await service.clock.within(service.options.drainMsMax, closed);
    stopSweeping();
    await mediaStopped;
    if (isDrained) return { requestsCut: 0, socketsCut: 0 };
    const report = { requestsCut: service.counters.requests.active, socketsCut: upgrades.openSockets.size };
    for (const socket of upgrades.openSockets) socket.destroy();
    server.closeAllConnections();
    await closed;
    return report;
  }

  let stopping: Promise<StopReport> | undefined;
  return {
    url,
    wsUrl: url.replace(/^http/, 'ws'),
    sipPort: service.ports.sip,
    h323Port: service.ports.h323,
    gatekeeperPort: service.ports.gatekeeper,
    stats: () => targetStats(service),
    async warmUp() {
      await Promise.all([webrtcOf(service), loadMixerCodecs()]);
    },
    stop() {
      stopHeartbeat();
      closeStoreSession?.();
      stopping ??= stopAll();
      return stopping;
    },
  };
}
