// Tests `run --once` with WebSocket, SIP, H.323, WebRTC, HLS and external programs against the embedded target.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { usePrograms } from '../../support/use-programs.ts';
import { groupOf, runOnce } from '../../support/web/once-helpers.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const IN_MEETING = { meetings: 'round-robin' };

async function start(options: Partial<TargetOptions> = {}) {
  const target = await startTarget(options);
  onTestFinished(async () => void (await target.stop()));
  const meetings = {
    count: 5,
    provision: {
      method: 'POST',
      url: `${target.url}/api/meetings`,
      json: { title: 'once', passcode: '4711' },
      captures: { id: '$.id', sipUri: '$.sipUri' },
    },
  };
  const runGroups = (groups: object, stay = '2s') => runOnce(harness, { targets: { any: '127.0.0.1:*' }, meetings, groups }, '--for', stay);
  return { target, runGroups, sip: `sip:127.0.0.1:${target.sipPort}` };
}

test("WebSocket: a listener receives the sender's messages, and missing replies and rejected upgrades fail", async () => {
  const { target, runGroups } = await start();
  const before = [
    {
      url: `${target.url}/api/meetings/\${meeting.id}/participants`,
      json: { name: 'a', passcode: '4711' },
      captures: { room: '$.roomUrl' },
    },
  ];
  const member = (overrides: object) => groupOf('websocket', { before, url: '${captured.room}', ...overrides }, IN_MEETING);
  const sender = (reply: string) =>
    member({
      send: { rate: 0.001, json: { type: 'message', id: '${message.id}', body: 'from ${group.name}' } },
      roundTrip: { when: { json: '$.type', equals: reply } },
    });
  const run = await runGroups({
    sender: sender('message'),
    listener: member({ replies: [{ when: { contains: 'welcome' }, captures: { me: '$.participantId' } }] }),
    unanswered: sender('never'),
    rejected: groupOf('websocket', { url: `${target.wsUrl}/rooms/1`, reconnect: { wait: '1s' } }),
  });
  expect(run.results).toEqual({
    sender: 'passed',
    listener: 'passed',
    // The endpoint reports the error itself once a message has waited for a second.
    unanswered: expect.stringMatching(/^unanswered: |^no response matched roundTrip/),
    rejected: expect.stringMatching(/^status-40\d/),
  });
  expect(run.ofKind('message', 'listener').filter(({ body }) => body?.includes('from sender'))).not.toEqual([]);
  expect(run.ofKind('capture', 'listener').at(-1)).toMatchObject({ name: 'me', source: '$.participantId' });
  expect(run.exchange('sender')).toEqual(expect.arrayContaining(['< HTTP/1.1 101 Switching Protocols', '> message', '> close 1000']));
  expect(run.exchange('rejected')).toEqual([`> GET ${target.wsUrl}/rooms/1`, expect.stringMatching(/^< HTTP\/1.1 40\d/)]);
});

test("SockJS: shows the requests and the application's messages, with secrets masked", async () => {
  const { target, runGroups } = await start();
  const steps = [{ name: 'login', json: { password: 'open-sesame' }, until: { json: '$.password' } }];
  const over = (transport: string) =>
    groupOf('websocket', {
      url: `${target.url}/sockjs/${transport}`,
      protocol: 'sockjs',
      transports: [transport],
      transportTimeout: '10s',
      steps,
    });
  const run = await runGroups({ websocket: over('websocket'), polling: over('xhr-polling') }, '500ms');
  expect(run.results).toEqual({ websocket: 'passed', polling: 'passed' });
  expect(run.exchange('websocket').join()).toMatch(/^> GET \S+\/info.*\/websocket,< HTTP\/1.1 101.*> message,< message/);
  expect(run.exchange('polling').join()).toMatch(/\/xhr\?.*> message,> POST \S+\/xhr_send.*< message/);
  expect(run.text).not.toContain('open-sesame');
});

test('SIP: makes one call over UDP and TCP, with credentials masked', async () => {
  const { runGroups, sip } = await start({ sipAuth: 'md5' });
  const behavior = {
    call: '${meeting.sipUri}',
    auth: { user: 'ann', password: 'secret' },
    do: [{ talk: '1h' }, { rejoin: '1s' }],
    repeat: true,
  };
  const run = await runGroups({
    udp: groupOf('sip', { server: sip, ...behavior }, IN_MEETING),
    tcp: groupOf('sip', { server: `${sip};transport=tcp`, ...behavior }, IN_MEETING),
  });
  expect(run.results).toEqual({ udp: 'passed', tcp: 'passed' });
  for (const transport of ['udp', 'tcp']) {
    const messages = run.ofKind('message', transport);
    const startLines = new Set(run.exchange(transport).map((line) => line.replace(/ sip:.*|SIP\/2.0 /, '')));
    expect([...startLines]).toEqual(expect.arrayContaining(['> INVITE', '< 401 Unauthorized', '< 200 OK', '> ACK', '> BYE']));
    const headers = messages.flatMap((message) => message.headers ?? []);
    expect(new Set(headers.filter(([name]) => /^call-id$/i.test(name)).map(([, value]) => value)).size).toBe(1);
    expect(headers).toContainEqual(['Authorization', 'Digest ***']);
    expect(messages[0]).toMatchObject({ peer: expect.stringContaining(`${transport}://`), body: expect.stringContaining('m=audio') });
  }
});

test('SIP: a call without media, a callee without a call and a failed registration are failures', async () => {
  const { runGroups, sip } = await start({ sipMedia: 'none' });
  const overloaded = await start({ sipRejectRate: 1 });
  const run = await runGroups(
    {
      caller: groupOf('sip', { server: sip, call: '${meeting.sipUri}' }, IN_MEETING),
      callee: groupOf('sip', { server: sip }),
      rejected: groupOf('sip', { server: overloaded.sip, register: {}, call: 'sip:1@127.0.0.1' }),
    },
    '500ms',
  );
  expect(run.results).toEqual({
    caller: 'no media arrived during the call',
    callee: 'it did not answer any call',
    rejected: expect.stringContaining('503'),
  });
  expect(run.ofKind('error', 'rejected')).toHaveLength(1);
});

test('SIP: a rejected BYE is a failure, unless the call no longer exists at the peer', async () => {
  // The peer echoes RTP, and responds to a BYE with the status in the user part of the called address.
  const peer = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void peer.close());
  await once(peer, 'listening');
  const { port } = peer.address();
  const sdp = `v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio ${port} RTP/AVP 0\r\n`;
  peer.on('message', (bytes, from) => {
    if (bytes.readUInt8(0) >= 0x80) return peer.send(bytes, from.port, from.address);
    const [, method, user] = /^(INVITE|BYE) sip:(\d+)@/.exec(String(bytes)) ?? [];
    if (method === undefined) return;
    const echoedHeaders = String(bytes).match(/^(via|from|to|call-id|cseq):.*/gim) ?? [];
    const headers = echoedHeaders.map((line) => (method === 'INVITE' && /^to/i.test(line) ? `${line};tag=1` : line));
    const accepted = ['SIP/2.0 200 OK', ...headers, `Contact: <sip:${user}@127.0.0.1:${port}>`, 'Content-Type: application/sdp', '', sdp];
    peer.send((method === 'INVITE' ? accepted : [`SIP/2.0 ${user} No`, ...headers, '', '']).join('\r\n'), from.port, from.address);
  });
  const caller = (status: number) => groupOf('sip', { server: `sip:127.0.0.1:${port}`, call: `sip:${status}@127.0.0.1:${port}` });
  const run = await runOnce(harness, { groups: { rejected: caller(500), crossed: caller(481) } }, '--for', '2s');
  expect(run.results).toEqual({ rejected: 'bye-status-500: BYE was rejected with 500', crossed: 'passed' });
});

test('H.323: prints RAS, Q.931 and H.245, and starts a callee before its caller', async () => {
  const { target, runGroups } = await start({ h323Port: 0, gatekeeperPort: 0 });
  const listenPort = await freePort();
  const server = `h323:127.0.0.1:${target.h323Port}`;
  const direct = `h323:127.0.0.1:${listenPort}`;
  const run = await runGroups({
    room: groupOf('h323', { server, register: { gatekeeper: `127.0.0.1:${target.gatekeeperPort}` }, call: '${meeting.id}' }, IN_MEETING),
    caller: groupOf('h323', { server: direct, call: direct, tunnelling: false, fastConnect: false }),
    callee: groupOf('h323', { server, listenPort }),
  });
  expect(run.results).toEqual({ room: 'passed', caller: 'passed', callee: 'passed' });
  expect(run.exchange('room')).toEqual(
    expect.arrayContaining(['> registrationRequest', '< admissionConfirm', '> setup', '< connect', '< terminalCapabilitySetAck']),
  );
  expect(run.exchange('callee')).toEqual(expect.arrayContaining(['< setup', '< openLogicalChannel', '> openLogicalChannelAck']));
  expect(run.ofKind('message', 'room').find(({ summary }) => summary === 'setup')?.fields).toHaveProperty(
    'fastStart.0.forwardLogicalChannelNumber',
  );
  expect(run.text).not.toContain('malformed');
});

test('WebRTC and HLS: the publisher starts first and leaves last, and segments are summarized', async () => {
  const { target, runGroups } = await start();
  const run = await runGroups({
    subscriber: groupOf('webrtc', { whep: { url: `${target.url}/whep/stage` } }),
    publisher: groupOf('webrtc', { whip: { url: `${target.url}/whip/stage` }, joinTimeout: '2m' }),
    player: groupOf('hls', { url: `${target.url}/live/master.m3u8` }),
  });
  expect(run.results).toEqual({ subscriber: 'passed', publisher: 'passed', player: 'passed' });
  const states = run.ofKind('endpoint').filter(({ group, state }) => group !== 'player' && state !== 'leaving');
  expect(states.map(({ group, state }) => `${group} ${state}`)).toEqual([
    'publisher started',
    'publisher joined',
    'subscriber started',
    'subscriber joined',
    'subscriber ended',
    'publisher ended',
  ]);
  expect(run.ofKind('state', 'subscriber').map(({ text }) => text)).toEqual(
    expect.arrayContaining(['ICE connected through a host candidate', 'DTLS handshake complete', 'first media packet received']),
  );
  expect(run.text).not.toMatch(/ice-pwd:[^*]/);
  const responses = run.ofKind('message', 'player').filter(({ direction }) => direction === 'received');
  expect(responses[0]?.body).toMatch(/^#EXTM3U\n/);
  expect(responses.find(({ bodyHex }) => bodyHex !== undefined)?.bodyHex).toMatch(/^47/);
});

test('SIP over WebSocket: prints SIP instead of frames, masks the PIN and hangs up after the steps', async () => {
  const { target, runGroups } = await start();
  const sip = { url: `${target.url.replace('http', 'ws')}/sip`, call: 'sip:echo@pbx.test', dtmf: 'info', pin: { digits: '7' } };
  const run = await runGroups({ caller: groupOf('webrtc', { sip }) });
  expect(run.results).toEqual({ caller: 'passed' });
  const sent = run.ofKind('message', 'caller').filter(({ direction }) => direction === 'sent');
  // A stalled process can cause a second 200, and so a second ACK.
  expect([...new Set(sent.map(({ summary }) => summary.split(' ')[0]))]).toEqual(['GET', 'INVITE', 'ACK', 'INFO', 'BYE', 'close']);
  expect(run.text).not.toMatch(/Signal=7|ice-pwd:[^*]/);
});

test('exec: prints the lines of a program', async () => {
  const program = `import { createInterface } from 'node:readline';
const replies = { setup: { type: 'ready' }, start: { type: 'joined', endpoint: 0 }, stop: { type: 'done', endpoint: 0 } };
console.error('starting');
for await (const line of createInterface(process.stdin)) {
  const reply = replies[JSON.parse(line).type];
  if (reply) console.log(JSON.stringify(reply));
}`;
  writeFileSync(join(harness.folder, 'probe.mjs'), program);
  const probe = groupOf('exec', { command: [process.execPath, './probe.mjs'], targets: [harness.target.url], settings: { apiKey: 'abc' } });
  const run = await runOnce(harness, { groups: { probe } }, '--for', '100ms');
  const lines = run.ofKind('message').map(({ summary, body }) => `${summary} ${body}`);
  expect(lines).toEqual(expect.arrayContaining(['stderr starting', 'stdout {"type":"ready"}', 'stdout {"type":"done","endpoint":0}']));
  expect(lines[0]).toContain('stdin {"type":"setup","group":"probe","settings":{"apiKey":"***"}');
  expect(run.code).toBe(0);
});

test('SIPp: makes one call and prints its messages', async (context) => {
  usePrograms(context, 'sipp');
  const { target, runGroups } = await start();
  const run = await runGroups({
    calls: groupOf('sipp', { server: `127.0.0.1:${target.sipPort}`, user: '${meeting.id}', calls: { rate: 100 } }, IN_MEETING),
  });
  expect(run.results).toEqual({ calls: 'passed' });
  const startLines = new Set(run.exchange('calls').map((line) => line.replace(/ sip:.*|SIP\/2.0 /, '')));
  expect([...startLines]).toEqual(expect.arrayContaining(['> INVITE', '< 200 OK', '> ACK', '> BYE']));
  const callIds = run.ofKind('message', 'calls').map(({ headers }) => headers?.find(([name]) => name === 'Call-ID')?.[1]);
  expect(new Set(callIds).size).toBe(1);
});
