// Tests how the parser treats a script's clients: their validation, and what they add to the group and its plan.

import { expect, it } from 'vitest';
import { ok } from '../../../../node/base/errors.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { derivedFilesOf } from '../../../../node/scenario/derived-files.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];
const derived = {
  ...derivedFilesOf(NO_FILES),
  compile: (name: string) => ok({ name, hash: '', exports: ['default'], description: { metrics: [] } }),
};
const load = { endpoints: 1, shape: [{ step: 1, for: '1s' }] };
const scriptGroup = (clients?: object, more: object = {}) => ({ type: 'script', load, behavior: { file: 'a.ts', clients }, ...more });
const parse = (groups: object, more: object = {}) =>
  parseScenario(JSON.stringify({ name: 'test', groups, ...more }), 'test.yaml', { endpointTypes, derived });

const PHONE = { server: 'sip:10.0.0.1', call: 'sip:1@10.0.0.1' };
const PLAYER = { url: 'http://10.0.0.2/a.m3u8' };

it('clients add their cost, targets, metrics and faults to the group', () => {
  const parsed = parse(
    {
      all: scriptGroup({ phone: { type: 'sip', ...PHONE }, tv: { type: 'hls', ...PLAYER } }, { impairment: { down: { loss: '1%' } } }),
      plain: scriptGroup(),
      phone: { type: 'sip', load, behavior: PHONE },
      tv: { type: 'hls', load, behavior: PLAYER },
    },
    { thresholds: { 'sip_mos{group:all}': 'avg>4', 'hls_stalled{group:all}': 'rate<1%' } },
  );
  const [all, ...parts] = parsed.ok ? parsed.value.groups : expect.fail(JSON.stringify(parsed.problems));
  expect(all?.costMillicores).toBeCloseTo(parts.reduce((sum, part) => sum + part.costMillicores, 0));
  expect(all).toMatchObject({
    targets: parts.flatMap(({ targets }) => targets),
    connections: { each: 3 },
    clientFaults: ['cut', 'impairment'],
  });
  expect(parts[0]).not.toHaveProperty('clients');
});

it.each([
  [{ type: 'http' }, 'type', 'sip'],
  [{ type: 'sip', ...PHONE, cal: 'x' }, 'cal', 'unknown key'],
  [{ type: 'sip', server: 'sip:${params.host}' }, 'server', 'not a SIP server'],
  [{ type: 'sip', ...PHONE, from: 'sip:${name}@a' }, 'from', 'is not defined here'],
  [{ type: 'hls', url: 'ftp://a' }, 'url', 'not an http(s) URL'],
])('an invalid client is reported at its key: %j', (client, key, message) => {
  expect(parse({ users: scriptGroup({ one: client }) })).toMatchObject({
    problems: [{ key: `groups.users.behavior.clients.one.${key}`, message: expect.stringContaining(message) }],
  });
});

it('a script with only a player can be impaired, and has no SIP metrics', () => {
  const tv = { type: 'hls', ...PLAYER };
  const parsed = parse({ users: scriptGroup({ tv }, { impairment: { down: { loss: '1%' } } }) }, { thresholds: { sip_mos: 'avg>4' } });
  expect(parsed).toMatchObject({ problems: [{ key: 'thresholds.sip_mos' }] });
});

it('a parameter is secret if it has a secret name or is used as a credential', () => {
  const phone = { type: 'sip', ...PHONE, auth: { user: '${params.name}', password: '${params.code}' }, displayName: '${params.token}' };
  const parsed = parse({ users: scriptGroup({ phone }) });
  expect(parsed.ok && parsed.value.secrets.references.users).toEqual(['params.code', 'params.token']);
});
