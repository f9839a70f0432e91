// Tests the groups that are imported from the WebSockets and SockJS sessions of a HAR file.

import { describe, expect, it } from 'vitest';
import { type HarExchange, harOf } from '../../../support/web/har.ts';
import { imported } from '../../../support/web/imported-scenario.ts';

const SITE = 'https://shop.example.com';
const importHar = (exchanges: readonly HarExchange[]) => imported(harOf(exchanges), { name: 'visit.har' });

describe('a WebSocket', () => {
  const room = 'wss://shop.example.com/rooms/r1?token=t-4711-x';
  const join: HarExchange[] = [
    { url: `${SITE}/api/login`, post: { user: 'ann' }, response: { token: 'k-1234-abcd' } },
    { url: `${SITE}/api/news` },
    {
      url: `${SITE}/api/rooms/r1`,
      post: {},
      headers: { authorization: 'Bearer k-1234-abcd' },
      response: { roomUrl: room, key: 'key-99-key' },
    },
  ];
  const open = (url: string, sentMessages: readonly string[] = [], headers = {}): HarExchange => ({
    url,
    kind: 'websocket',
    status: 101,
    sentMessages,
    headers,
  });
  const behaviorOf = (exchanges: readonly HarExchange[]) => importHar(exchanges).scenario.groups[1]?.behavior;

  it('becomes a group that logs in and sends the opening messages', () => {
    const socket = open(room, ['{"type":"hello","key":"key-99-key"}', 'hi', 'later'], { origin: SITE, 'sec-websocket-protocol': 'a, b' });
    expect(behaviorOf([...join, socket])).toMatchObject({
      before: [
        { method: 'POST', url: `${SITE}/api/login`, json: { user: 'ann' }, captures: { token: '$.token' } },
        {
          url: `${SITE}/api/rooms/r1`,
          headers: { authorization: 'Bearer ${captured.token}' },
          captures: { roomUrl: '$.roomUrl', key: '$.key' },
        },
      ],
      url: '${captured.roomUrl}',
      subprotocols: ['a', 'b'],
      headers: { origin: SITE },
      onOpen: [{ json: { type: 'hello', key: '${captured.key}' } }, { text: 'hi' }, { text: 'later' }],
    });
  });
  it('uses a recognized protocol', () => {
    const chat = open('wss://shop.example.com/socket.io/?EIO=4&transport=websocket&sid=abc&room=7', ['2probe', '42["join",{"a":1}]']);
    expect(behaviorOf([...join, chat])).toMatchObject({
      url: 'wss://shop.example.com/socket.io/?room=7',
      protocol: 'socket.io',
      onOpen: [{ json: ['join', { a: 1 }] }],
      before: [],
    });
  });
  it('gets its cookie from the requests that set and authorize it', () => {
    const visit: HarExchange[] = [
      { url: `${SITE}/`, responseHeaders: [['set-cookie', 'sid=1; HttpOnly']] },
      { url: `${SITE}/login`, post: 'user=ann&password=hunter', status: 302, responseHeaders: [['location', '/home']] },
      { url: `${SITE}/home` },
      open('wss://shop.example.com/live', [], { cookie: '_ga=2; sid=1' }),
    ];
    expect(behaviorOf(visit)).toMatchObject({ before: [{ url: `${SITE}/` }, { url: `${SITE}/login`, form: { user: 'ann' } }] });
  });
  it('is one SockJS group, however many transports the client tried', () => {
    const { scenario, options } = importHar([
      { url: `${SITE}/` },
      { url: `${SITE}/events/info?t=1767225600000` },
      { ...open('wss://shop.example.com/events/123/aaaaaaaa/websocket', []), status: 403 },
      { url: `${SITE}/events/123/bbbbbbbb/xhr_streaming`, method: 'POST', status: 0 },
      { url: `${SITE}/events/123/bbbbbbbb/xhr_send`, post: ['one', 'two'] },
      { url: `${SITE}/events/123/bbbbbbbb/xhr_send`, post: ['later'], afterMs: 5000 },
    ]);
    expect(options.requests).toHaveLength(1);
    expect(scenario.groups.slice(1)).toMatchObject([
      { behavior: { url: `${SITE}/events`, protocol: 'sockjs', onOpen: [{ text: 'one' }, { text: 'two' }] } },
    ]);
  });
  it('has a note if its SockJS transport is replaced', () => {
    const { scenario, notes } = importHar(
      ['', 'events/info?t=1767225600000', 'events/123/aaaaaaaa/eventsource'].map((path) => ({ url: `${SITE}/${path}` })),
    );
    expect(scenario.groups[1]?.behavior).toMatchObject({ transports: ['xhr-streaming'] });
    expect(notes).toContain('not imported: the SockJS transport eventsource; xhr-streaming takes its place');
  });
  it.each([{ url: `${SITE}/events/123/aaaaaaaa/xhr`, method: 'POST' }, open('wss://shop.example.com/live')])(
    'is the only group if the recording has nothing but $url',
    (exchange) => {
      expect(importHar([exchange]).scenario).toMatchObject({
        groups: [{ type: 'websocket' }],
        thresholds: [{ metric: 'ws_connect_failed' }],
      });
    },
  );
  it('is not SockJS only because of its path', () => {
    const url = 'wss://shop.example.com/api/rooms/7/websocket';
    expect(behaviorOf([{ url: `${SITE}/api/info`, response: {} }, open(url, [])])).toMatchObject({ url });
  });
  it('that authenticates with a cookie is omitted with a note', () => {
    const { scenario, notes } = importHar([...join, open(room.replace(/\?.*/, ''), [], { cookie: 'sid=1' })]);
    expect(scenario.groups.length).toBe(1);
    expect(notes.join()).toContain(
      'not imported: WebSocket wss://shop.example.com/rooms/r1, because no recorded response sets its cookies; record again, starting with the login',
    );
  });
});
