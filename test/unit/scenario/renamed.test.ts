// Tests that a flag, key or placeholder that was renamed is an error whose hint gives today's name.

import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { parseScoutFile } from '../../../node/faults/scout/scout-file.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { runInProcess } from '../../support/run-command.ts';

const types = await loadEndpointTypes();
const faultTypes = await loadFaultTypes();
const parse = (text: string, endpointTypes = [...types.values()]) => parseScenario(text, 'a.yaml', { endpointTypes, faultTypes });

const scenario = (type: string, behavior: string, rest = ''): string => `name: a
groups:
  users:
    type: ${type}
    load: { endpoints: 2, shape: [{ step: 100%, for: 5m }] }
    behavior: { ${behavior} }
${rest}`;
const socket = (keys: string): string => scenario('websocket', `url: 'ws://a.test', ${keys}`);
const http = (keys: string, rest = ''): string => scenario('http', `requests: [{ url: 'http://a.test' }], ${keys}`, rest);
const sip = (keys: string, rest = ''): string => scenario('sip', `server: 'a.test', call: 'sip:b@a.test', ${keys}`, rest);
const hls = (keys: string): string => scenario('hls', `url: 'http://a.test/a.m3u8', ${keys}`);

it.each([
  ['behaviour', 'behavior', http('').replace('behavior', 'KEY')],
  ['behindMax', 'maxLag', socket('send: { rate: 1, text: a, KEY: 2s }')],
  ['endpoint.life', 'endpoint.session', socket("onOpen: [{ text: '${KEY}' }]")],
  ['firstPacketWithin', 'firstPacketTimeout', sip('media: { KEY: 2s }')],
  ['goodbye', 'onClose', socket('KEY: [{ text: a }]')],
  ['hello', 'onOpen', socket('KEY: [{ text: a }]')],
  ['hello', 'onOpen', scenario('viewer', "stream: { url: 'http://a.test/a.m3u8' }, socket: { url: 'ws://a.test', KEY: [{ text: a }] }")],
  ['jsonAfter', 'jsonPrefix', socket("KEY: '42'")],
  ['lines', 'networks', hls('KEY: [{ percentage: 10%, delay: 80ms }]')],
  ['retryPause', 'retryDelay', http('KEY: 2s')],
  ['save', 'captures', scenario('http', "requests: [{ url: 'http://a.test', KEY: { id: $.id } }]")],
  ['save', 'captures', http('', "meetings: { count: 1, provision: { url: 'http://a.test', KEY: { id: $.id } } }")],
  ['share', 'percentage', hls('networks: [{ KEY: 10%, delay: 80ms }]')],
  ['share', 'percentage', sip('', '    impairment: [{ KEY: 5%, preset: 4g }]')],
  ['share', 'percentage', sip('', 'faults: { a: { at: 1m, cut: { KEY: 30% } } }')],
  ['share', 'percentage', sip('', 'faults: { a: { at: 1m, for: 5s, impairment: { KEY: 30%, loss: 5% } } }')],
  ['share', 'percentage', http('', 'scouts: 1\nfaults: { a: { at: 1m, for: 5s, loss: { KEY: 30% } } }')],
  ['silenceMax', 'idleTimeout', socket('KEY: 20s')],
  ['silenceMax', 'idleTimeout', sip('media: { KEY: 20s }')],
  ['steadyOver', 'steadyWindow', sip('', 'KEY: 20s\nfaults: { a: { at: 1m, cut: 30% } }')],
  ['toAll', 'broadcast', socket('delivery: { when: { json: $.id }, id: $.id, sentAt: $.at, KEY: yes }')],
])('refuses %s in a scenario and points to %s (%#)', (oldName, name, text) => {
  expect(parse(text.replace('KEY', name)).ok).toBe(true);
  const problem = expect.objectContaining({ code: expect.stringContaining('UNKNOWN'), hint: expect.stringContaining(name) });
  expect(parse(text.replace('KEY', oldName))).toMatchObject({ problems: expect.arrayContaining([problem]) });
});

it.each([
  ['atOnce', 'maxConcurrent', '3'],
  ['longest', 'maxDuration', '2m'],
])('refuses %s in scout.yaml and points to %s', (oldName, name, value) => {
  const read = (key: string) => parseScoutFile(`allow: { ${key}: ${value} }`, 'scout.yaml');
  expect(read(name).ok).toBe(true);
  expect(read(oldName)).toMatchObject({ problems: [{ key: `allow.${oldName}`, hint: `the equivalent is ${name}` }] });
});

it('leaves such a key to an endpoint type that declares it', () => {
  const options = z.strictObject({ hello: z.string(), onOpen: z.string() });
  const greeter = { type: 'greeter', summary: '', options, metrics: [], targets: () => [], costMillicores: () => 1 };
  expect(parse(scenario('greeter', 'hello: a, onOpen: b'), [greeter as never])).toMatchObject({
    value: { groups: [{ behavior: { hello: 'a', onOpen: 'b' } }] },
  });
});

it.each([
  ['console --forget', '--revoke-all'],
  ['doctor --rights', '--permissions'],
  ['join --spare', '--non-voter'],
  ['join --watch-notice aws', '--watch-interruption'],
  ['plan a.yaml --max-wall=1m', '--max-run-time'],
  ['plan a.yaml --spot-share 30', '--spot-percent'],
  ['plan curl http://127.0.0.1:1/ --max-wall 1m', '--max-run-time'],
  ['report --mark 1m=v2', '--annotate'],
  ['report --of r1', '--run'],
  ['seed a.yaml --valid 1h', '--ticket-ttl'],
  ['target --webcast-news-ms 500', '--webcast-update-ms'],
])('refuses `%s` and points to %s', async (line, flag) => {
  const { status, stderr } = await runInProcess(line.split(' '), { cwd: tmpdir() });
  expect(status).toBe(104);
  expect(stderr.toLowerCase()).toContain(`did you mean ${flag}?`);
});

it('does not start a run whose time limit is in QUILT_MAX_WALL', async () => {
  const { status, stderr } = await runInProcess(['run', 'a.yaml'], { cwd: tmpdir(), env: { QUILT_MAX_WALL: '1m' } });
  expect(status).toBe(104);
  expect(stderr).toContain('Did you mean QUILT_MAX_RUN_TIME?');
});

it('reports only the key of a group that misspells behavior', () => {
  const text = http("headers: { a: '${endpoint.session}' }").replace('behavior', 'behaviour');
  expect(parse(text)).toMatchObject({ problems: [{ key: 'groups.users.behaviour', hint: 'did you mean behavior?' }] });
});

it('says what replaces a threshold on http_req_failure_streak', () => {
  const text = http('', 'thresholds: { http_req_failure_streak: max<3 }');
  expect(parse(text)).toMatchObject({ problems: [{ hint: expect.stringContaining('broken_requests') }] });
});
