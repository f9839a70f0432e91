// Validation warns of a secret in the arguments of an external program, but not of one that is passed another way.

import { expect, it } from 'vitest';
import { ok } from '../../../node/base/errors.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];
const files = { read: () => ok(Buffer.from('user,password\nann,MARKER-2\n')), fileExists: () => true, commandExists: () => true };
const targets = ['127.0.0.1:9'];

it.each([
  ['exec', { targets, command: ['a', '--user=ann', '-t${vars.token}', '--password', 'MARKER-3'] }, ['command[2]', 'command[4]']],
  ['exec', { targets, command: ['a'], environment: { T: '${vars.token}' }, settings: { t: '${vars.token}' } }, []],
  ['sipp', { server: targets[0], user: '${data.user}', keys: { a: '${data.password}', pin: '${data.password}' } }, ['keys.a']],
])('%s %j', (type, behavior, keys) => {
  const group = { type, data: 'people', load: { endpoints: 1, shape: [{ step: 1, for: '1s' }] }, behavior };
  const scenario = { name: 'a', variables: { token: 'MARKER-1' }, data: { people: { file: 'a.csv' } }, groups: { a: group } };
  const parsed = parseScenario(JSON.stringify(scenario), 'a.yaml', { endpointTypes, files });
  const notes = parsed.ok ? parsed.value.notes : parsed.problems;
  expect(notes.map(({ code, key }) => `${code} ${key}`)).toEqual(keys.map((key) => `QUILT_SECRET_ARGUMENT groups.a.behavior.${key}`));
});
