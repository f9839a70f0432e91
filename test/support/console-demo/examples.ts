// Hand-made example sessions for the demo's report: a rejected call, a healthy one, one with poor audio, and two journeys.

import type { Example, ExampleEvent } from '../../../node/stats/examples/example-types.ts';

/** 0.1 s of silence at 8 kHz, and one pixel. */
const WAV_HEADER = '524946464403000057415645666d74201000000001000100401f0000401f0000010008006461746120030000';
const WAV = Buffer.concat([Buffer.from(WAV_HEADER, 'hex'), Buffer.alloc(800, 128)]).toString('base64');
const PNG = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
const SESSION = { endpointIndex: 17, startedAtUnixMs: 1_795_852_800_000, atMs: 412, omittedEvents: 0 };

function calls(hostile: string): Example[] {
  const callId = `a84b4c76e66710@10.0.0.5${hostile}`;
  const sip = (atMs: number, line: string, body = '', peer = '10.0.0.20:5060'): ExampleEvent => {
    const isResponse = /^\d/.test(line);
    const summary = isResponse ? `SIP/2.0 ${line}${hostile}` : `${line} sip:8000@10.0.0.20 SIP/2.0`;
    return {
      kind: 'message',
      protocol: 'sip',
      direction: isResponse ? 'received' : 'sent',
      atMs,
      summary,
      peer,
      headers: [['Call-ID', callId]],
      body,
    };
  };
  const sdp = `v=0\r\ns=-${hostile}\r\nm=audio 4000 RTP/AVP 0\r\n`;
  const start = [sip(0, 'INVITE', sdp), sip(3, '100 Trying')];
  const error = { kind: 'error', side: 'target', cause: '503 Service Unavailable', text: `INVITE was rejected${hostile}` } as const;
  const healthy: Example = {
    ...SESSION,
    id: 'healthy1',
    reason: { kind: 'healthy' },
    group: 'callers',
    type: 'sip',
    node: `node-2${hostile}`,
    meeting: { index: 4, name: `8000${hostile}` },
    addresses: [{ role: 'signaling', transport: 'udp', local: '10.0.0.5:5060', remote: '10.0.0.20:5060' }],
    identifiers: [{ kind: 'callId', value: callId }],
    events: [...start, sip(40, '180 Ringing'), sip(95, '200 OK', sdp), sip(96, 'ACK', '', '10.0.3.7:5060')],
    links: [{ name: `Logs${hostile}`, url: `https://logs.test/?q=${hostile}` }],
  };
  const scores = [4.4, 4.3, 3.1, 1.8, null, 4.1];
  return [
    healthy,
    { ...healthy, id: 'rejected1', reason: error, events: [...start, sip(411, error.cause), sip(412, 'ACK'), { ...error, atMs: 412 }] },
    {
      ...healthy,
      id: 'poor1',
      reason: { kind: 'quality', media: 'audio', score: 1.8 },
      quality: scores.map((score, index) => ({ atMs: 5000 * (index + 1), media: 'audio', score, lossFraction: (4.4 - (score ?? 0)) / 10 })),
      hearing: {
        participants: ['callers 17', `callers 18${hostile}`],
        heard: [
          [null, 0.4],
          [1, null],
        ],
      },
      audio: { atMs: 20_000, mediaType: 'audio/wav', base64: WAV },
      picture: { atMs: 20_000, mediaType: 'image/png', base64: PNG },
    },
  ];
}

function journeys(hostile: string): Example[] {
  const http = { kind: 'message', protocol: 'http', headers: [[`x-note${hostile}`, `1${hostile}`]] } as const;
  const request = (atMs: number, path: string): ExampleEvent => ({
    ...http,
    atMs,
    direction: 'sent',
    summary: `GET https://shop.test${path}`,
  });
  const response = (atMs: number, path: string, status: number, timingsMs: Record<string, number>): ExampleEvent => {
    return {
      ...http,
      atMs,
      direction: 'received',
      summary: `HTTP/1.1 ${status}`,
      peer: `https://shop.test${path}`,
      bodyBytes: 5120,
      timingsMs,
    };
  };
  const slow: Example = {
    ...SESSION,
    id: 'slow1',
    reason: { kind: 'slow', request: `list meetings${hostile}`, durationMs: 300 },
    group: `viewers${hostile}`,
    type: 'http',
    node: 'node-3',
    addresses: [{ role: 'request', transport: 'tls', remote: `10.0.0.30:443${hostile}` }],
    identifiers: [{ kind: 'traceId', value: '4bf92f3577b34da6a3ce929d0e0e4736' }],
    events: [
      request(0, '/'),
      response(100, '/', 200, { lookup: 10, connecting: 15, tls: 25, waiting: 40, receiving: 10, total: 100 }),
      request(100, '/meetings'),
      request(110, '/logo.png'),
      request(120, '/news'),
      response(150, '/logo.png', 404, { waiting: 40, total: 40 }),
      { kind: 'state', protocol: 'http', atMs: 320, text: `GET https://shop.test/news: no response after 200 ms${hostile}` },
      response(400, '/meetings', 200, { waiting: 240, receiving: 60, total: 300 }),
      { kind: 'check', atMs: 400, name: 'has rooms', passed: false, source: '$.rooms', found: `0${hostile}` },
    ],
  };
  return [slow, { ...slow, id: 'check1', reason: { kind: 'error', side: 'target', cause: 'check-failed:has rooms', text: 'found 0' } }];
}

/** `hostile` is appended to the texts that a target or a user controls. */
export function demoExamples(hostile = ''): Example[] {
  // Workers shorten every text of an example.
  const shortened = hostile.slice(0, 300);
  return [...calls(shortened), ...journeys(shortened)];
}
