// What the type `webrtc` decides without a network: which behaviours it takes, what they cost, where they may send, and
// whose turn it is.

import { expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import type { EndpointType } from '../../node/endpoints/endpoint.ts';
import { iceServersIn } from '../../node/endpoints/webrtc/http-fields.ts';
import { endpointType } from '../../node/endpoints/webrtc/index.ts';
import { Roster } from '../../node/endpoints/webrtc/roster.ts';
import { isTurnOf } from '../../node/endpoints/webrtc/turns.ts';
import { parseScenario } from '../../scenarios/parse.ts';
import { renderProblems } from '../../scenarios/problems.ts';
import { quickScenario } from '../../scenarios/quick.ts';

const read = (text: string) => parseScenario(text, 'a.yaml', { endpointTypes: [endpointType as EndpointType<unknown>] });
const scenarioOf = (behavior: string): string =>
  `name: a\ngroups:\n  a:\n    type: webrtc\n    load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }\n    behavior: { ${behavior} }`;

function groupOf(text: string) {
  const result = read(text);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value.groups[0];
}

const WHIP = 'whip: { url: http://a/ }';
const ECHO = 'janus: { url: ws://a/, plugin: echotest }';

it.each([
  ['publish: audio', 'one of: custom, janus, livekit, whep, whip'],
  [`${WHIP}, ${ECHO}`, 'one of:'],
  [`${WHIP}, publish: camera-360`, 'camera-360p'],
  [`${WHIP}, publish: { video: { fps: 3 } }`, 'fps'],
  [`${WHIP}, publish: viewer`, 'whip needs something that is sent'],
  [`${WHIP}, subscribe: 1`, 'whip has nobody to subscribe to'],
  [`${WHIP}, data: { rate: 1 }`, 'whip carries no messages'],
  [`${WHIP}, publish: screen, turns: { every: 1s }`, 'no audio takes no turns'],
  [`${WHIP}, ice: { servers: [{ url: 'turn:a' }] }`, 'needs username and credential'],
  ['whep: { url: http://a/ }, publish: audio', 'whep takes no audio'],
  [`${ECHO}, ice: { relayOnly: true }`, 'there is no relay'],
  ['janus: { url: http://a/, plugin: echotest }', 'ws://'],
  ['janus: { url: ws://a/, plugin: videoroom }', 'the other plugins need one'],
  ['livekit: { url: ws://a/, apiKey: a }', 'apiKey, apiSecret and room'],
  ['custom: { steps: [{ url: http://a/ }] }', 'no step sends a description'],
  ['custom: { steps: [{ text: hello }] }', 'messages need a WebSocket'],
  ["custom: { steps: [{ url: http://a/, text: '${sdp.offer}' }] }", 'nothing takes the answer'],
])('refuses %s', (behavior, words) => {
  const result = read(scenarioOf(behavior));
  expect(result.ok ? '' : result.problems.map(({ message, hint, key }) => `${key} ${message} ${hint}`).join()).toContain(words);
});

it('costs by the packets of both directions', () => {
  const group = groupOf(scenarioOf(`${ECHO}, publish: { video: { rate: 160kbit, frameRate: 20 } }`));
  expect(group?.costMillicores).toBeCloseTo(0.1 + 2 * (50 + 20) * 0.016);
});

it("may send to any port of the signalling's host, and to its ICE servers", () => {
  const group = groupOf(scenarioOf(`${ECHO}, ice: { servers: [{ url: 'turns:b', username: u, credential: p }] }`));
  expect(group?.targets).toEqual(['ws://a/', 'a:*', 'b:5349']);
});

it.each([
  ['whep://a:8889/live?x=1', { whep: { url: 'http://a:8889/live?x=1' } }],
  ['WHIPS://a/live', { whip: { url: 'https://a/live' } }],
])('%s is a whole scenario', (address, behavior) => {
  expect(groupOf(quickScenario(address, {}))?.behavior).toMatchObject(behavior);
});

it('a stream that stands still does not pass in one line', () => {
  expect(quickScenario('whep://a/live', {})).toContain('webrtc_bitrate: p(5)>0');
});

it('reads ICE servers of Link fields', () => {
  const fields = [
    '<stun:a>; rel=ice-server, <https://b>; rel="next"',
    '<turn:c?transport=udp>; rel="ice-server"; username="<u>, v"; credential="p;\\""',
  ];
  expect(iceServersIn(fields)).toEqual([{ url: 'stun:a' }, { url: 'turn:c?transport=udp', username: '<u>, v', credential: 'p;"' }]);
});

it('gives each turn to one, and everybody a turn', () => {
  const names = ['c', 'a', 'b'];
  expect([0, 1, 2, 3].map((turn) => names.filter((name) => isTurnOf(name, names, turn)))).toEqual([['a'], ['b'], ['c'], ['a']]);
});

it('keeps the publishers that it chose, and takes another for who leaves', () => {
  const roster = new Roster<string>();
  for (const id of 'abcd') roster.set(id, id);
  const choose = () => roster.choose(2, (id) => id !== 'd', createRng(1));
  const [gone = '', kept] = choose();
  roster.delete(gone);
  expect(choose()).toEqual([kept, [...'abc'].find((id) => id !== gone && id !== kept)]);
});
