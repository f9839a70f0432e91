// Degraded targets for the types that run an external program: a line echo for the example program of `exec`, and a SIP
// server for SIPp.

import { createServer, type Socket } from 'node:net';
import { samples } from '../endpoint-samples.ts';
import { sipResponses } from '../misbehaving-sip.ts';
import { listenTcp } from './media-subjects.ts';
import { type Degradation, type DegradationSubject, type Failure, halfSpeed } from './subject.ts';

/** Starts a server that responds to each chunk. `respond` handles the failures that depend on the protocol. */
function startResponder(
  degradation: Degradation,
  respond: (text: string, failure: Failure | null, socket: Socket) => string,
): Promise<number> {
  const slowly = halfSpeed(degradation);
  let connections = 0;
  const server = createServer((socket) => {
    const endpoint = connections++;
    socket.on('data', (bytes) => {
      const failure = degradation.of(endpoint);
      const send = () => socket.writable && socket.write(respond(bytes.toString('latin1'), failure, socket));
      if (failure === 'outage to the end') socket.resetAndDestroy();
      else if (failure === 'ends early') socket.end();
      else if (failure === 'half speed') slowly(send);
      else if (failure !== 'one direction' && failure !== 'one endpoint in five') send();
    });
  });
  return listenTcp(server, degradation);
}

function respondToSipp(text: string, failure: Failure | null, socket: Socket): string {
  const responses = sipResponses(text, socket.localPort ?? 0).split(/^(?=SIP\/2\.0 )/m);
  if (failure === 'one stream of several') return responses.filter((response) => !response.includes(' BYE\r\n')).join('');
  const status = failure === 'frozen' ? '100 Trying' : failure === 'plausible but wrong' ? '302 Moved Temporarily' : '200 OK';
  return responses.join('').replaceAll('SIP/2.0 200 OK', `SIP/2.0 ${status}`);
}

export const programSubjects: Readonly<Record<string, DegradationSubject>> = {
  exec: {
    async start(degradation) {
      const echo = (line: string, failure: Failure | null) =>
        failure === 'frozen' ? line.slice(0, 3) : failure === 'plausible but wrong' ? 'hello from the cache\n' : line;
      const port = await startResponder(degradation, echo);
      // At the sample's rate, the cells together overload a busy machine, and the healthy one falls furthest behind.
      const settings = { host: '127.0.0.1', port, intervalMs: 250 };
      return { users: { behavior: { ...samples.exec!.behavior(port), settings, endpointsPerProcess: 5 } } };
    },
    impossible: { 'one stream of several': 'the example program has one connection with one kind of message' },
    tolerable: ['half speed'],
    needs: ['python3'],
  },
  sipp: {
    async start(degradation) {
      const server = `127.0.0.1:${await startResponder(degradation, respondToSipp)}`;
      return { callers: { behavior: { server, transport: 't1', localIp: '127.0.0.1', calls: { length: '200ms', rate: 2 } } } };
    },
    impossible: { 'one endpoint in five': 'the calls of SIPp do not belong to a particular endpoint' },
    tolerable: ['half speed'],
    needs: ['sipp'],
  },
};
