// Tests that files referenced from a scenario's files reach every node: media that a SIPp scenario plays, and files in
// a program's settings. It uses two nodes that have only the files they were sent.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { buildPcap, callFrames } from '../support/media/captures.ts';
import { needs } from '../support/prerequisites.ts';
import { expectPassed } from '../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../support/swarm/swarm-harness.ts';

const sipp = needs('sipp');
let harness: SwarmHarness;
const sockets: Socket[] = [];
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  for (const socket of sockets) socket.close();
  await harness.close();
});

async function listen(onMessage: (bytes: Buffer, respond: (text: string) => void) => void): Promise<number> {
  const socket = createSocket('udp4');
  socket.on('message', (bytes, from) => onMessage(bytes, (text) => socket.send(text, from.port, from.address)));
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  sockets.push(socket);
  return socket.address().port;
}

/** Accepts every call and requests its media on `mediaPort`. */
function responseTo(request: string, mediaPort: number): string | null {
  if (request.startsWith('ACK')) return null;
  const lines = request.split('\r\n');
  const field = (name: string): string => lines.find((line) => line.startsWith(`${name}:`)) ?? '';
  const media = ['v=0', 'o=- 1 1 IN IP4 127.0.0.1', 's=-', 'c=IN IP4 127.0.0.1', 't=0 0', `m=audio ${mediaPort} RTP/AVP 8`, ''];
  const body = request.startsWith('INVITE') ? media.join('\r\n') : '';
  const head = [
    'SIP/2.0 200 OK',
    field('Via'),
    field('From'),
    `${field('To').replace(/;tag=.*/, '')};tag=1`,
    field('Call-ID'),
    field('CSeq'),
  ];
  return [...head, 'Content-Type: application/sdp', `Content-Length: ${body.length}`, '', body].join('\r\n');
}

const request = (method: string, body = ''): string => `
${method} sip:[field0]@[remote_ip]:[remote_port] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
From: <sip:[field0]@example.test>;tag=[call_number]
To: <sip:[field0]@example.test>
Call-ID: [call_id]
CSeq: 1 ${method}
Contact: <sip:[field0]@[local_ip]:[local_port]>
Content-Type: application/sdp
Content-Length: [len]

${body}`;
const OFFER = `v=0
o=- 1 1 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [auto_media_port] RTP/AVP 8
`;
const XML = `<?xml version="1.0" encoding="UTF-8"?><scenario name="plays">
<send retrans="500"><![CDATA[${request('INVITE', OFFER)}]]></send><recv response="200"/>
<send><![CDATA[${request('ACK')}]]></send>
<nop><action><exec play_pcap_audio="media/tone.pcap"/></action></nop><pause milliseconds="300"/>
<send retrans="500"><![CDATA[${request('BYE')}]]></send><recv response="200"/></scenario>
`;

const PROGRAM = `import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
const say = (message) => console.log(JSON.stringify(message));
createInterface({ input: process.stdin }).on('line', (line) => {
  const { type, endpoint, settings } = JSON.parse(line);
  if (type === 'setup') {
    say({ type: 'ready' });
    say({ type: 'sample', metric: 'read', value: Number(readFileSync(settings.books[0].path, 'utf8')) });
  }
  if (type === 'start') say({ type: 'joined', endpoint });
  if (type === 'stop') say({ type: 'done', endpoint });
});
`;

it.skipIf(sipp.isMissing)(sipp.title('files referenced from other files reach every node'), { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
  const streams = new Set<string>();
  const callers = new Set<string>();
  const mediaPort = await listen((packet) => void streams.add(`${(packet[1] ?? 0) & 0x7f} ${packet.subarray(12).toString('hex')}`));
  const sipPort = await listen((bytes, respond) => {
    const text = bytes.toString();
    callers.add(/^Via: .*?:(\d+)/m.exec(text)?.[1] ?? '');
    const response = responseTo(text, mediaPort);
    if (response !== null) respond(response);
  });
  for (const folder of ['calls/media', 'books']) mkdirSync(join(harness.folder, folder), { recursive: true });
  const write = (path: string, content: string | Uint8Array): void => writeFileSync(join(harness.folder, path), content);
  write('calls/call.xml', XML);
  write('calls/users.csv', 'SEQUENTIAL\nann\nbob\ncyd\ndan\n');
  write('calls/media/tone.pcap', buildPcap(callFrames([1, 2, 3])));
  write('reader.mjs', PROGRAM);
  write('books/one.txt', '42\n');
  const load = { endpoints: 4, shape: [{ step: '100%', for: '3s' }] };
  const scenario = {
    name: 'named',
    groups: {
      calls: {
        type: 'sipp',
        load,
        behavior: { server: `127.0.0.1:${sipPort}`, localIp: '127.0.0.1', scenario: './calls/call.xml', inject: ['./calls/users.csv'] },
      },
      readers: {
        type: 'exec',
        load,
        behavior: {
          command: [process.execPath, './reader.mjs'],
          settings: { books: [{ path: './books/one.txt' }] },
          targets: ['127.0.0.1:9'],
          metrics: { read: { kind: 'counter' } },
        },
      },
    },
    thresholds: { read: 'count==168', sipp_calls_succeeded: 'count>3', 'errors{side:generator}': 'count==0' },
  };
  write('named.yaml', JSON.stringify(scenario));
  const result = await harness.run('run', 'named.yaml', '-n', '2', '--json');
  expectPassed(result.code, result.out(), result.err());
  const summary = JSON.parse(result.out()) as Summary;
  expect(summary.load.total).toMatchObject({ started: 8, failed: 0 });
  expect([...streams].sort()).toEqual(['0 01', '0 02', '0 03']);
  expect(callers.size).toBeGreaterThanOrEqual(2);
});
