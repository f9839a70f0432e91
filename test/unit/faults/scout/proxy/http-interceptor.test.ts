import { expect, it } from 'vitest';
import { HttpInterceptor } from '../../../../../node/faults/scout/proxy/http-interceptor.ts';

const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
const OK = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok';
const CHUNKS = `Transfer-Encoding: chunked\r\n\r\n${GET.length.toString(16)};x=y\r\n${GET}\r\n0\r\nTrailer: 1\r\n\r\n`;
const replyHead = (connection = 'keep-alive'): string =>
  `HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nContent-Length: 28\r\nConnection: ${connection}\r\n\r\n`;
const BODY = '503 injected by quilt-swarm\n';

function open(picks: (number | null)[], readBytes = Infinity) {
  const seen = { upstream: '', client: '', isClosed: false };
  const http = new HttpInterceptor({
    pickStatus: () => picks.shift() ?? null,
    toUpstream: (bytes) => (seen.upstream += bytes.toString('latin1')),
    toClient: (bytes) => (seen.client += bytes.toString('latin1')),
    close: () => (seen.isClosed = true),
  });
  const send = (side: 'fromClient' | 'fromUpstream', text: string): void => {
    for (let offset = 0; offset < text.length; offset += readBytes)
      http[side](Buffer.from(text.slice(offset, offset + readBytes), 'latin1'));
  };
  return { http, seen, send };
}

it.each([1, 7, Infinity])('answers pipelined requests in their turn, in reads of %d bytes', (readBytes) => {
  const { http, seen, send } = open([null, null, 503, null, 503, null], readBytes);
  const [head, chunked, sized] = [
    'HEAD / HTTP/1.1\r\n\r\n',
    `POST / HTTP/1.1\r\n${CHUNKS}`,
    'PUT / HTTP/1.1\r\ncontent-length: 3\r\n\r\nGET',
  ];
  http.fromClient(Buffer.from(GET));
  send('fromClient', head + chunked + sized + head + GET);
  expect(seen).toEqual({ upstream: GET + head + sized + GET, client: '', isClosed: false });
  const first = `HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n${CHUNKS}HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n`;
  const empty = 'HTTP/1.1 204 No Content\r\n\r\n';
  send('fromUpstream', first + empty + OK);
  expect(seen.client).toBe(first + replyHead() + BODY + empty + replyHead() + OK);
});

it.each([
  'GET / HTTP/1.0\r\n\r\n',
  'GET / HTTP/1.1\r\nConnection: Close\r\n\r\n',
  'PUT / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 500\r\n\r\n',
])('closes after answering %j', (request) => {
  const { seen, send } = open([503]);
  send('fromClient', request + GET);
  expect(seen).toEqual({ upstream: '', client: replyHead('close') + BODY, isClosed: true });
});

it('leaves an upgraded connection alone', () => {
  const { seen, send } = open([null, 503]);
  const switched = 'HTTP/1.1 101 Switching Protocols\r\n\r\nframe';
  send('fromClient', GET);
  send('fromUpstream', switched);
  send('fromClient', GET);
  expect(seen).toEqual({ upstream: GET + GET, client: switched, isClosed: false });
});

it.each([
  ['\x16\x03\x01\x02\x00', 'TLS'],
  ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'HTTP/2'],
  ['GET key\r\n', 'a protocol other than HTTP'],
])('forwards %j and names it', (text, protocol) => {
  const { http, seen, send } = open([503]);
  send('fromClient', text);
  expect([seen.upstream, seen.client, http.otherProtocol]).toEqual([text, '', protocol]);
});
