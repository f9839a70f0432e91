// Runs the degradation suite for the `websocket` type on each transport of SockJS and Socket.IO, against their real servers.

import type { Socket } from 'node:net';
import { describe } from 'vitest';
import { loadNamedEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { echoBehavior, startMessageServer, TRANSPORT_CASE_NAMES, type TransportCase } from '../../../tools/lab/web/message-server.ts';
import { type DegradationSubject, halfSpeed } from './subject.ts';
import { degradationSuite } from './suite.ts';

const type = (await loadNamedEndpointTypes(['websocket'])).get('websocket')!;

const subjectFor = (transport: TransportCase): DegradationSubject => ({
  async start(degradation) {
    const slowly = halfSpeed(degradation);
    const server = await startMessageServer({
      onMessage(client, message) {
        const failure = degradation.of(Number(client.query.get('user')));
        if (failure === 'outage to the end') server.close();
        else if (failure === 'ends early') client.close();
        else if (failure === 'plausible but wrong') client.send('["echo",{"id":"stale"}]');
        else if (failure === 'half speed') slowly(() => client.send(message));
        else if (failure === 'frozen') for (const socket of sockets) socket.write = () => true;
        else if (failure === null) client.send(message);
      },
    });
    const sockets: Socket[] = [];
    server.http.on('connection', (socket) => sockets.push(socket));
    degradation.onEnd(server.close);
    return { users: { behavior: echoBehavior(transport, server.port, 1) } };
  },
  impossible: { 'one stream of several': 'a session has only its messages' },
  tolerable: ['half speed'],
});

describe.concurrent.each(TRANSPORT_CASE_NAMES)('%s', (transport) => degradationSuite(type, subjectFor(transport)));
