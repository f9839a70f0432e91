// A script for a network namespace. JsSIP in Chromium and a `webrtc` participant make the same call to Asterisk, through a relay
// that records what they send. Each registers, dials, presses a key, holds, resumes, hangs up and unregisters.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buildSync } from 'esbuild';
import { WebSocket, WebSocketServer } from 'ws';
import { out } from '../../../node/adapters/terminal.ts';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/webrtc/index.ts';
import { openEndpointHarness } from '../../../node/library/compliance/endpoint-harness.ts';
import { NAMESPACE_ADDRESS } from '../faults/network-namespace.ts';
import { launchChromium } from '../web/chromium.ts';
import { startWebrtcAsterisk } from './asterisk-webrtc.ts';

export type SentMessages = Record<'jssip' | 'ours', string[]>;

const FROM = 'sip:web@pbx.test';
const TARGET = 'sip:room@pbx.test';

const pageScript = (url: string): string => `(async () => {
  const event = (source, name) => new Promise((resolve) => source.once(name, resolve));
  const agent = new JsSIP.UA({ sockets: [new JsSIP.WebSocketInterface('${url}')], uri: '${FROM}', password: 'pw' });
  agent.start();
  await event(agent, 'registered');
  const call = agent.call('${TARGET}', { mediaStream: new AudioContext().createMediaStreamDestination().stream });
  call.on('icecandidate', ({ ready }) => ready());
  await event(call, 'confirmed');
  const pressed = event(call, 'newDTMF');
  call.sendDTMF('1');
  await event((await pressed).dtmf, 'succeeded');
  await new Promise((resolve) => call.hold({}, resolve));
  await new Promise((resolve) => call.unhold({}, resolve));
  call.terminate();
  agent.unregister();
  await event(agent, 'unregistered');
})()`;

const sent: SentMessages = { jssip: [], ours: [] };
const asterisk = await startWebrtcAsterisk(NAMESPACE_ADDRESS);
const server = createServer((_request, response) => response.writeHead(200, { 'content-type': 'text/html' }).end());
new WebSocketServer({ server }).on('connection', (client, { url }) => {
  const upstream = new WebSocket(asterisk.url, client.protocol);
  const opened = once(upstream, 'open');
  upstream.on('message', (data) => client.send(String(data)));
  client.on('close', () => upstream.terminate());
  client.on('message', (data) => {
    sent[url === '/jssip' ? 'jssip' : 'ours'].push(String(data));
    void opened.then(() => upstream.send(String(data)));
  });
});
await once(server.listen(0), 'listening');
const { port } = server.address() as AddressInfo;

const browser = await launchChromium();
const page = await browser.newPage();
// Without this permission, Chromium gathers candidates only on the default route, and the namespace has none.
await page.context().grantPermissions(['microphone']);
await page.goto(`http://127.0.0.1:${port}`);
const bundle = buildSync({ entryPoints: ['jssip'], absWorkingDir: import.meta.dirname, bundle: true, globalName: 'JsSIP', write: false });
await page.addScriptTag({ content: bundle.outputFiles[0]!.text });
await page.evaluate(pageScript(`ws://127.0.0.1:${port}/jssip`));
await browser.close();

const account = { from: FROM, auth: { user: 'web', password: 'pw' }, register: {} };
const steps = [{ dtmf: '1' }, { hold: '100ms' }, { leave: true }];
const sip = { url: `ws://${NAMESPACE_ADDRESS}:${port}/ours`, call: TARGET, ...account, dtmf: 'info', sessionExpires: '90s', do: steps };
const options = endpointType.options.parse({ sip });
const harness = await openEndpointHarness(endpointType as EndpointType<unknown>, options, endpointType.targets(options));
await harness.run(20_000).ended;
await harness.close();
server.close();
await asterisk.stop();
assert.deepEqual([...harness.failures, ...harness.broken], []);
out(JSON.stringify(sent));
