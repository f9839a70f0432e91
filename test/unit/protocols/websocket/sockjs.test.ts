// Tests the frames of SockJS, the assignment of transports to users, and the validation of their options.

import SockJS from 'sockjs-client';
import { expect, it } from 'vitest';
import { optionsSchema } from '../../../../node/endpoints/websocket/options.ts';
import { parseFrame, SockJsFrameReader, transportTimeoutMs } from '../../../../node/protocols/websocket/codec/sockjs.ts';
import { MessageIdParser } from '../../../../node/protocols/websocket/gap-detector.ts';
import { socketProblems } from '../../../../node/protocols/websocket/preflight.ts';
import { Room } from '../../../../node/protocols/websocket/rooms.ts';
import { selectTransports, transportsOf } from '../../../../node/protocols/websocket/transports/selection.ts';

const messages = (...texts: string[]) => ({ type: 'messages', messages: texts.map((text) => Buffer.from(text)) });

it.each([
  ['o', { type: 'open' }],
  ['h', { type: 'heartbeat' }],
  ['a["x","","\\u00e9\\n"]', messages('x', '', 'é\n')],
  ['a[{"n":1}]', messages('{"n":1}')],
  ['m"x"', messages('x')],
  ['c[3000,"Go away!"]', { type: 'close', code: 3000, reason: 'Go away!' }],
  ...['ok', 'hello', 'a["x"', 'a"x"', 'c["x"]', 'm', '<html>'].map((text): [string, object] => [text, { type: 'invalid' }]),
])('parses the frame %s', (text, frame) => {
  expect(parseFrame(text)).toEqual(frame);
});

it('reuses a parsed frame only for the same bytes', () => {
  const reader = new SockJsFrameReader();
  const texts = ['x', 'x', 'y', 'z'.repeat(20_000), 'y'];
  const frames = texts.map((text) => reader.read(Buffer.from(`a["${text}"]`)));
  expect(frames).toEqual(texts.map((text) => messages(text)));
  expect(frames[1]).toBe(frames[0]);
});

it.each([0, 100, 101, 900])('gives a transport as long as sockjs-client does after an /info of %d ms', (infoMs) => {
  const { countRTO } = SockJS.prototype as unknown as { countRTO: (rttMs: number) => number };
  expect(transportTimeoutMs(infoMs)).toBe(2 * countRTO(infoMs));
});

it('assigns exact shares, and gives each of two nodes some of each transport', () => {
  const selection = selectTransports({ protocol: 'sockjs', transports: { 'xhr-polling': 25, 'xhr-streaming': 0, websocket: 75 } })!;
  const users = Array.from({ length: 100 }, (_, index) => index);
  const byList = Map.groupBy(users, (index) => transportsOf(selection, index).join(' '));
  const shares = [...byList].map(([list, indexes]) => [list, indexes.length, new Set(indexes.map((index) => index % 2)).size]);
  expect(shares).toEqual([
    ['websocket xhr-streaming xhr-polling', 75, 2],
    ['xhr-polling', 25, 2],
  ]);
});

it.each([
  [{ ping: '1s', transports: ['websocket'] }, []],
  [{ ping: '1s' }, ['ping']],
  [{ url: 'ws://host/events' }, ['url']],
  [{ transports: { websocket: 0 } }, ['transports']],
  [{ transports: {} }, ['transports']],
  [{ subprotocols: ['v12.stomp'] }, ['subprotocols']],
  [{ onOpen: [{ base64: 'AA==' }], steps: [{ base64: 'AA==' }] }, ['onOpen[0].base64', 'steps[0].base64']],
  [{ url: 'ws://host/', protocol: undefined, transports: ['websocket'], heartbeatTimeout: '1s' }, ['transports', 'heartbeatTimeout']],
])('validates %j', (options, keys) => {
  const problems = socketProblems(optionsSchema.parse({ url: 'http://host/events', protocol: 'sockjs', ...options }));
  expect(problems.map(({ key }) => key)).toEqual(keys);
});

it('recognizes a broadcast although the transport of most listeners delivers nothing', () => {
  const room = new Room('lobby');
  const ids = new MessageIdParser();
  for (let index = 0; index < 10; index++) room.resize(1, index < 2 ? 'websocket' : 'xhr-polling');
  room.recordDelivery(ids.read('first'), 'websocket');
  room.recordDelivery(ids.read('first'), 'websocket');
  expect(room.broadcast?.text).toBe('first');
  // Polling works after all, so the server addresses only some listeners.
  room.recordDelivery(ids.read('second'), 'xhr-polling');
  expect(room.broadcast).toBeNull();
});
