// Tests that every key, placeholder and flag with an older name means the same under both names.

import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { addOlderFlags, OLDER_FLAGS } from '../../../../node/app/options/flag-aliases.ts';
import { STANDARD_KEYS, standardKey, withSchemaKeys } from '../../../../node/base/yaml/key-aliases.ts';
import { renderProblems } from '../../../../node/base/yaml/problems.ts';
import { commandTable } from '../../../../node/cli/command-table.ts';
import { parseScoutFile } from '../../../../node/faults/scout/scout-file.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../../../node/runtime/registry/fault-registry.ts';
import { editorSchemaText } from '../../../../node/scenario/json-schema.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];
const faultTypes = await loadFaultTypes();
const parse = (text: string) => parseScenario(text, 'a.yaml', { endpointTypes, faultTypes });

function valid(text: string) {
  const result = parse(text);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value;
}
const hashOf = (text: string): string => makePlan(valid(text)).hash;
function problemsOf(text: string) {
  const result = parse(text);
  return result.ok ? [] : result.problems;
}

/** The behavior is on line 6. */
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

/** KEY marks the position of the key. */
const SCENARIOS = [
  ['behindMax', socket('send: { rate: 1, text: a, KEY: 2s }')],
  ['firstPacketWithin', sip('media: { KEY: 2s }')],
  ['goodbye', socket('KEY: [{ text: a }]')],
  ['hello', socket('KEY: [{ text: a }]')],
  ['hello', scenario('viewer', "stream: { url: 'http://a.test/a.m3u8' }, socket: { url: 'ws://a.test', KEY: [{ text: a }] }")],
  ['jsonAfter', socket("KEY: '42'")],
  ['lines', hls('KEY: [{ share: 10%, delay: 80ms }]')],
  ['retryPause', http('KEY: 2s')],
  ['share', hls('networks: [{ KEY: 10%, delay: 80ms }]')],
  ['share', sip('', '    impairment: [{ KEY: 5%, preset: 4g }]')],
  ['share', sip('', 'faults: { a: { at: 1m, cut: { KEY: 30% } } }')],
  ['share', sip('', 'faults: { a: { at: 1m, for: 5s, impairment: { KEY: 30%, loss: 5% } } }')],
  ['share', http('', 'scouts: 1\nfaults: { a: { at: 1m, for: 5s, loss: { KEY: 30% } } }')],
  ['silenceMax', socket('KEY: 20s')],
  ['silenceMax', sip('media: { KEY: 20s }')],
  ['steadyOver', sip('', 'KEY: 20s\nfaults: { a: { at: 1m, cut: 30% } }')],
  ['toAll', socket('delivery: { when: { json: $.id }, id: $.id, sentAt: $.at, KEY: yes }')],
] as const;
const SCOUT_KEYS = [
  ['atOnce', '3'],
  ['longest', '2m'],
] as const;

describe('keys', () => {
  it('all have a test case', () => {
    expect(new Set([...SCENARIOS, ...SCOUT_KEYS].map(([key]) => key))).toEqual(new Set(STANDARD_KEYS.keys()));
  });

  it.each(SCENARIOS)('%s gives the same plan hash as its standard name (%#)', (older, text) => {
    expect(hashOf(text.replace('KEY', standardKey(older)))).toBe(hashOf(text.replace('KEY', older)));
  });

  it.each(SCOUT_KEYS)('%s in scout.yaml means the same as its standard name', (older, value) => {
    const read = (keys: string) => parseScoutFile(`allow: { ${keys} }`, 'scout.yaml');
    const standard = standardKey(older);
    expect(read(`${standard}: ${value}`)).toEqual({ ...read(`${older}: ${value}`), ok: true });
    expect(read(`${standard}: never`)).toMatchObject({ problems: [{ key: `allow.${standard}` }] });
    expect(read(`${standard}: ${value}, ${older}: ${value}`)).toMatchObject({ problems: [{ key: `allow.${older}` }] });
  });

  it('cannot be given under both names', () => {
    expect(problemsOf(socket('idleTimeout: 5s, silenceMax: 5s'))).toMatchObject([
      { line: 6, key: 'groups.users.behavior.silenceMax', message: 'is the older name of idleTimeout, which is also given' },
    ]);
    expect(problemsOf(http('', 'steadyWindow: 5s\nsteadyOver: 5s'))).toMatchObject([{ line: 8, key: 'steadyOver' }]);
  });

  it.each(['retryDelay', 'retryPause'])('a problem names %s as it was written, and points at its value', (key) => {
    const text = http(`${key}: never`);
    const column = (text.split('\n')[5] ?? '').indexOf('never') + 1;
    expect(problemsOf(text)).toMatchObject([{ line: 6, column, key: `groups.users.behavior.${key}` }]);
  });

  it.each(['idleTimout', 'silenceMx'])('the typo %s gets the standard name as a suggestion', (key) => {
    expect(problemsOf(socket(`${key}: 5s`))).toMatchObject([{ hint: 'did you mean idleTimeout?' }]);
  });

  it('are reported under the standard name when they are missing', () => {
    expect(problemsOf(hls('networks: [{ delay: 80ms }]'))).toMatchObject([{ key: 'groups.users.behavior.networks[0].percentage' }]);
  });

  it("get the name that a plug-in's schema declares, even the older one", () => {
    const schema = z.object({ parts: z.array(z.object({ share: z.number() })).optional() });
    expect(withSchemaKeys(schema, { parts: [{ percentage: 1 }, { share: 2 }] }, [], [])).toEqual({ parts: [{ share: 1 }, { share: 2 }] });
  });

  it('are not renamed in user-defined maps', () => {
    const userMap = { onOpen: 'a', hello: 'b', percentage: 'c' };
    const map = JSON.stringify(userMap);
    const { groups, tags, variables } = valid(`${socket(`headers: ${map}, onOpen: [{ json: ${map} }]`)}tags: ${map}\nvariables: ${map}`);
    expect([tags, variables]).toEqual([userMap, userMap]);
    expect(JSON.stringify(groups)).toContain(`"json":${map}`);
    expect(JSON.stringify(groups)).toContain(`"headers":${map}`);
  });

  it('are in the JSON Schema under both names, with the older one deprecated', () => {
    const { properties } = JSON.parse(editorSchemaText(endpointTypes, faultTypes));
    expect([properties.steadyOver.deprecated, properties.steadyWindow.deprecated]).toEqual([true, undefined]);
  });
});

it("the plan hash covers a fault's options, and not its description", () => {
  const text = sip('', 'faults: { a: { at: 1m, cut: 30% } }');
  const parsed = valid(text);
  const faults = parsed.faultSchedule!.faults.map((fault) => ({ ...fault, text: 'reworded' }));
  expect(makePlan({ ...parsed, faultSchedule: { ...parsed.faultSchedule!, faults } }).hash).toBe(hashOf(text));
  expect(hashOf(text.replace('30%', '40%'))).not.toBe(hashOf(text));
});

it('the session placeholder gives the same plan hash under both names, and stays literal when escaped', () => {
  const withText = (text: string): string => socket(`onOpen: [{ text: '${text}' }]`);
  expect(hashOf(withText(`a-\${endpoint.session | url}`))).toBe(hashOf(withText(`a-\${endpoint.life | url}`)));
  expect(JSON.stringify(valid(withText(`$\${endpoint.session}`)).groups)).toContain('endpoint.session');
});

describe.each([
  ['report', '--annotate', ['1m=v2']],
  ['report', '--run', ['r1']],
  ['join', '--non-voter', []],
  ['join', '--watch-interruption', ['aws']],
  ['seed', '--ticket-ttl', ['1h']],
  ['console', '--revoke-all', []],
  ['run', '--max-run-time', ['1m']],
  ['doctor', '--permissions', []],
  ['launch', '--spot-percent', ['30%']],
  ['target', '--webcast-update-ms', ['500']],
])('%s %s', (commandName, standard, value) => {
  const older = OLDER_FLAGS.get(standard) ?? '';
  async function parsed(...argv: string[]) {
    const command = (await commandTable[commandName]!.load()).command();
    addOlderFlags(command);
    command.exitOverride().configureOutput({ writeErr: () => {} });
    expect(command.parseOptions(argv).unknown).toEqual([]);
    return command;
  }

  it('means the same as its older name', async () => {
    const options = (await parsed(standard, ...value)).opts();
    expect(options).toEqual((await parsed(older, ...value)).opts());
    expect(options).not.toEqual((await parsed()).opts());
  });

  it('is the only name in the help text', async () => {
    const help = (await parsed()).helpInformation();
    expect([help.includes(standard), help.includes(older)]).toEqual([true, false]);
  });

  it('cannot be combined with its older name', async () => {
    await expect(parsed(standard, ...value, older, ...value)).rejects.toThrow(`${older} is the older name of ${standard}`);
  });
});
