// Runs the compliance suite for the `websocket` type on each transport of SockJS and Socket.IO, against their real servers.

import { describe, it } from 'vitest';
import { endpointCases } from '../../node/library/compliance/endpoint-cases.ts';
import { type MisbehavingServer, openMisbehavingServer } from '../../node/library/compliance/misbehaving-server.ts';
import { loadNamedEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { createMessageServer, echoBehavior, TRANSPORT_CASE_NAMES } from '../../tools/lab/web/message-server.ts';

const type = (await loadNamedEndpointTypes(['websocket'])).get('websocket')!;

async function startServer(): Promise<MisbehavingServer> {
  const services = createMessageServer();
  const server = await openMisbehavingServer((socket) => services.http.emit('connection', socket));
  const { close } = server;
  return Object.assign(server, { close: () => close().finally(services.close) });
}

describe.each(TRANSPORT_CASE_NAMES)('%s', (transport) => {
  const behavior = (port: number) => ({ ...echoBehavior(transport, port, 20), reconnect: { attempts: 5, wait: '20ms', factor: 1 } });
  for (const { name, run } of endpointCases({ type, behavior, startServer, expectedMetric: 'ws_rtt' })) it(name, run);
});
