// Tests the parts of the `webrtc` endpoint type that need no network: option validation, cost, allowed targets and
// speaking turns.

import { expect, it } from 'vitest';
import type { EndpointType } from '../../../../node/api/endpoint.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { renderProblems } from '../../../../node/base/yaml/problems.ts';
import { parseIceServerLinks } from '../../../../node/endpoints/webrtc/http-fields.ts';
import { endpointType } from '../../../../node/endpoints/webrtc/index.ts';
import { RoomRoster } from '../../../../node/endpoints/webrtc/roster.ts';
import { isTurnOf } from '../../../../node/endpoints/webrtc/speaker-turns.ts';
import { transportAssigner } from '../../../../node/endpoints/webrtc/transports.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { quickScenario } from '../../../../node/scenario/quick.ts';

const parse = (text: string) => parseScenario(text, 'a.yaml', { endpointTypes: [endpointType as EndpointType<unknown>] });
const scenarioOf = (behavior: string): string =>
  `name: a\ngroups:\n  a:\n    type: webrtc\n    load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }\n    behavior: { ${behavior} }`;

function groupOf(text: string) {
  const result = parse(text);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value.groups[0];
}

const WHIP = 'whip: { url: http://a/ }';
const ECHO = 'janus: { url: ws://a/, plugin: echotest }';

it.each([
  ['publish: audio', 'one signaling protocol: custom, janus, livekit, ortc, sip, whep, whip'],
  [`${WHIP}, ${ECHO}`, 'exactly one signaling protocol:'],
  ['sip: { url: ws://a/, call: room }', 'not a SIP URI: room'],
  ["sip: { url: 'sip:a', call: 'sip:room@a' }", 'expected a ws:// or wss:// URL'],
  ["sip: { url: ws://a/, call: 'sip:room@a' }, ice: { trickle: true }", 'a SIP call does not support trickle ICE'],
  ["sip: { url: ws://a/, call: 'sip:room@a', dtmf: info, pin: { digits: '1', early: true } }", 'INFO is sent only after the answer'],
  [`${WHIP}, publish: camera-360`, 'camera-360p'],
  [`${WHIP}, publish: { video: { fps: 3 } }`, 'fps'],
  [`${WHIP}, publish: viewer`, 'whip requires the endpoint to publish'],
  [`${WHIP}, subscribe: 1`, 'whip has no publishers to subscribe to'],
  [`${WHIP}, data: { rate: 1 }`, 'whip does not support data channels'],
  [`${WHIP}, publish: screen, turns: { every: 1s }`, 'turns requires the endpoint to publish audio'],
  ["janus: { url: 'ws://sfu', plugin: streaming, room: 1, do: [{ mute: 1s }] }", 'janus.do requires the endpoint to publish audio'],
  ["janus: { url: 'ws://sfu', plugin: echotest, repeat: true }", 'repeat needs steps under do'],
  [`${WHIP}, ice: { servers: [{ url: 'turn:a' }] }`, 'needs username and credential'],
  ['whep: { url: http://a/ }, publish: audio', 'whep does not accept audio'],
  [`${ECHO}, ice: { relayOnly: true }`, 'no TURN relay is configured'],
  [`${ECHO}, ice: { transport: { udp: 80%, tcp: 15% } }`, 'add up to 95%'],
  [`${ECHO}, ice: { transport: { udp: 95%, turn-tls: 5% } }`, 'no ICE server provides turn-tls'],
  [`${WHIP}, ice: { transport: turn-tcp, servers: [{ url: 'turns:a', username: u, credential: p }] }`, 'turn:HOST:3478?transport=tcp'],
  [`${WHIP}, ice: { transport: tcp, relayOnly: true }`, 'tcp uses no relay'],
  ['janus: { url: http://a/, plugin: echotest }', 'ws://'],
  ['janus: { url: ws://a/, plugin: videoroom }', 'the other plugins need one'],
  ['livekit: { url: ws://a/, apiKey: a }', 'apiKey, apiSecret and room'],
  ['custom: { steps: [{ url: http://a/ }] }', 'no step sends a description'],
  ['custom: { steps: [{ text: hello }] }', 'messages need a WebSocket'],
  ["custom: { steps: [{ url: http://a/, text: '${sdp.offer}' }] }", 'no step captures the answer'],
])('rejects %s', (behavior, expectedText) => {
  const result = parse(scenarioOf(behavior));
  expect(result.ok ? '' : result.problems.map(({ message, hint, key }) => `${key} ${message} ${hint}`).join()).toContain(expectedText);
});

it('derives its cost from the packet rate in both directions', () => {
  const group = groupOf(scenarioOf(`${ECHO}, publish: { video: { rate: 160kbit, frameRate: 20 } }`));
  expect(group?.costMillicores).toBeCloseTo(0.07 + 2 * (50 + 20) * 0.0112);
});

it('may send to any port of the signaling host, and to its ICE servers', () => {
  const group = groupOf(scenarioOf(`${ECHO}, ice: { servers: [{ url: 'turns:b', username: u, credential: p }] }`));
  expect(group?.targets).toEqual(['ws://a/', 'a:*', 'b:5349']);
});

it.each([
  ['whep://a:8889/live?x=1', { whep: { url: 'http://a:8889/live?x=1' } }],
  ['WHIPS://a/live', { whip: { url: 'https://a/live' } }],
])('%s is a whole scenario', (address, behavior) => {
  expect(groupOf(quickScenario(address, {}))?.behavior).toMatchObject(behavior);
});

it('a scenario generated from a URL fails on a stalled stream', () => {
  expect(quickScenario('whep://a/live', {})).toContain('webrtc_bitrate: p(5)>0');
});

it('parses ICE servers from Link headers', () => {
  const fields = [
    '<stun:a>; rel=ice-server, <https://b>; rel="next"',
    '<turn:c?transport=udp>; rel="ice-server"; username="<u>, v"; credential="p;\\""',
  ];
  expect(parseIceServerLinks(fields)).toEqual([{ url: 'stun:a' }, { url: 'turn:c?transport=udp', username: '<u>, v', credential: 'p;"' }]);
});

it('gives each turn to one participant, and every participant a turn', () => {
  const names = ['c', 'a', 'b'];
  expect([0, 1, 2, 3].map((turn) => names.filter((name) => isTurnOf(name, names, turn)))).toEqual([['a'], ['b'], ['c'], ['a']]);
});

it('keeps its chosen publishers, and replaces one that leaves', () => {
  const roster = new RoomRoster<string>();
  for (const id of 'abcd') roster.set(id, id);
  const choose = () => roster.choose(2, (id) => id !== 'd', createRng(1));
  const [departed = '', kept] = choose();
  roster.delete(departed);
  expect(choose()).toEqual([kept, [...'abc'].find((id) => id !== departed && id !== kept)]);
});

it('accepts a relayed transport without servers if the signaling advertises them, and a threshold that selects it', () => {
  const text = `${scenarioOf(`${WHIP}, ice: { transport: turn-tls }`)}\nthresholds:\n  webrtc_rtt{ice_transport:turn-tls}: p(95)<200`;
  expect([parse(text).ok, parse(text.replace('ice_transport:turn-tls', 'ice_transport:tcp')).ok]).toEqual([true, false]);
});

it('puts exact percentages on each transport, also within meetings that are filled in turn', () => {
  const transportOf = transportAssigner({ udp: 0.8, tcp: 0.15, 'turn-tls': 0.05 });
  const all = Array.from({ length: 10_000 }, (_, index) => transportOf(index));
  const countsOf = (transports: typeof all) => ['udp', 'tcp', 'turn-tls'].map((name) => transports.filter((each) => each === name).length);
  expect([20, 60, 10_000].map((count) => countsOf(all.slice(0, count)))).toEqual([
    [16, 3, 1],
    [48, 9, 3],
    [8_000, 1_500, 500],
  ]);
  for (let meeting = 0; meeting < 20; meeting++) expect(countsOf(all.filter((_, index) => index % 20 === meeting))).not.toContain(0);
  expect([transportAssigner('tcp')(7), transportAssigner(undefined)(7)]).toEqual(['tcp', undefined]);
});
