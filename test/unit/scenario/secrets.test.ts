// Tests which values of a scenario are secret, where their values come from, and that problems and thresholds hide them.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readVariables } from '../../../node/app/options/variable-sources.ts';
import { readScenarioFile } from '../../../node/app/plan/read-scenario.ts';
import { secretsOf } from '../../../node/app/report/reproduction.ts';
import { ok, type Result } from '../../../node/base/errors.ts';
import { createRedactor } from '../../../node/base/redactor.ts';
import { maskedTargetsOf, unmaskedTargets } from '../../../node/plan/allowed-targets.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadNamedEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { findSecrets } from '../../../node/scenario/secrets.ts';
import { createTagRedactor } from '../../../node/stats/redact-tags.ts';
import { createStatistics } from '../../../node/stats/stats.ts';

const endpointTypes = [...(await loadNamedEndpointTypes(['http'])).values()];

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.problems[0]?.message);
  return result.value;
}

function parse(rest: object, requests: object[], variables = {}, table = '') {
  const load = { endpoints: 1, shape: [{ step: '100%', for: '1s' }] };
  const groups = { g: { type: 'http', load, behavior: { baseUrl: 'http://127.0.0.1:8080', requests } } };
  const files = { ...NO_FILES, read: () => ok(Buffer.from(table, 'latin1')) };
  return parseScenario(JSON.stringify({ name: 's', groups, ...rest }), 's.yaml', { variables, endpointTypes, files });
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-variables-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('finds secrets by their mark, their name and their use', () => {
  const behavior = {
    auth: { user: '${data.user}', password: '${data.code}' },
    pin: { digits: '4711#', after: '2s' },
    ice: { servers: [{ username: 'ann', credential: 'turn-login' }] },
    tls: { key: './client.pem' },
    headers: { authorization: 'Bearer ${vars.grant}' },
    json: { key: 'color' },
    captures: { t: '$.access_token', id: '$.id', pageToken: { json: '$.next', secret: false } },
  };
  const tree = {
    variables: {
      apiKey: 'k-1',
      grant: 'g-1',
      licence: { secret: true },
      sortKey: { default: 'date', secret: false },
      url: 'ws://a:pw-1@h',
    },
    targets: { auth: 'http://login.example:80' },
    data: { people: { secret: { badge: true, key: false } } },
    meetings: { provision: { captures: { id: '$.id', pin: '$.p' } } },
    groups: { g: { data: 'people', behavior } },
  };
  const tables = new Map([['people', { columns: ['user', 'password', 'code', 'badge', 'key'] }]]);
  expect(findSecrets(tree, { licence: 'l-1' }, tables)).toEqual({
    values: ['4711', 'turn-login', 'k-1', 'g-1', 'l-1', 'pw-1'],
    variables: ['apiKey', 'grant', 'licence', 'url'],
    meeting: ['pin'],
    references: { g: ['data.password', 'data.code', 'data.badge', 'meeting.pin', 'captured.t'] },
    ambiguous: [],
    marked: { licence: 'l-1' },
  });
});

it('lets the value decide under an ambiguous name', () => {
  const ordinary = { session: 200, key: 'users', meetingKey: 'test', sortKey: 'created_at', color: 'red' };
  const secret = { roomKey: 'k-12345', hostKey: 4711, pin: 200, userKey: 'abcd', cacheKey: { default: 'date', secret: true } };
  const behavior = { url: '/?key=${vars.color}&sortKey=updated_at', json: { key: 'username' }, auth: { password: '${vars.userKey}' } };
  const tables = new Map([['t', { columns: ['key', 'session', 'apiKey'] }]]);
  const tree = { variables: { ...ordinary, ...secret }, data: { t: { secret: ['session'] } }, groups: { g: { data: 't', behavior } } };
  expect(findSecrets(tree, {}, tables)).toMatchObject({
    values: ['k-12345', '4711', '200', 'abcd', 'date'],
    variables: Object.keys(secret),
    ambiguous: ['data.key'],
  });
});

it('keeps the names of requests with a long code or ticket', () => {
  const variables = { path: '/help?ticket=SUPPORT-2026-000017' };
  const { secrets } = unwrap(parse({ variables }, [{ url: '/cart?code=SUMMER-SALE-2026-ABC' }, { url: '${vars.path}' }]));
  expect(secrets.tagValues.filter(([written, recorded]) => written !== recorded)).toEqual([]);
  expect(secrets.variables).toEqual([]);
});

it('redacts a short secret only in the names and tags that are made from it', () => {
  const scenario = unwrap(
    parse({ variables: { password: 'admin', pin: 200 }, tags: { role: 'admin', login: '${vars.password}-1' } }, [
      { url: '/admin/200', checks: [{ status: 200 }], auth: { basic: { user: 'ann', password: '${vars.password}' } } },
      { url: '/join/${vars.pin}' },
      { url: '/items?key=color&token=${endpoint.id}' },
      { url: '/items?token=abc' },
    ]),
  );
  expect(Object.fromEntries(scenario.secrets.tagValues.filter(([written, recorded]) => written !== recorded))).toEqual({
    'admin-1': '...-1',
    'GET /join/200': 'GET /join/...',
    'GET /items?token=abc': 'GET /items?token=...',
  });
  const statistics = createStatistics();
  const redactor = createRedactor(scenario.secrets.values);
  statistics.redactWith(redactor, createTagRedactor(redactor, new Map(scenario.secrets.tagValues)));
  statistics.error('target', 'g', 'status-403', 'GET /admin/200 returned 403: not admin', { request: 'GET /admin/200' });
  expect(statistics.snapshot().errors).toMatchObject([{ example: 'GET /admin/200 returned 403: not ...' }]);
});

it.each(['http://ann:MARKER/1@127.0.0.1:8080/', 'http://ann:MARKER@127.0.0.1:99999/?token=MARKER'])(
  'quotes no credential of the invalid URL %s',
  async (url) => {
    const read = await readScenarioFile(url, {});
    expect(read.ok).toBe(false);
    expect(JSON.stringify(read)).not.toContain('MARKER');
  },
);

it('quotes no secret in a problem or a note', () => {
  const variables = { pin: { type: 'number' }, token: '' };
  const given = { pin: '12ab34', token: `MARKER-${'x'.repeat(200)}` };
  const failed = parse({ variables, seed: '${vars.token}' }, [{ url: '/', timeout: '${vars.token}' }], given);
  expect(failed.ok || failed.problems.length).toBe(3);
  expect(JSON.stringify(failed)).not.toMatch(/MARKER|12ab34/);
  const { notes } = unwrap(parse({ data: { t: { file: 't.csv' } } }, [{ url: '/' }], {}, "user,password\nann,'1MARKER\n"));
  expect(notes).toMatchObject([{ message: 'password: the apostrophe in ... is part of the value' }]);
});

it.each([
  ['an unknown column', 'ann,MARKER\nbob,x', '${data.user}', 'whose first line names this column'],
  ['a similar column', 'user1,password1\nbob,x', '${data.user}${data.password}', 'is not defined here'],
  ['an unknown variable', 'ann,MARKER\nbob,x', '${vars.unknown}', 'known here'],
  ['a repeated cell', 'MARKER,MARKER\nbob,x', '', 'column 2 has a duplicate'],
  ['a cell with symbols', 'ann,MARKER!\nbob,x', '', 'in the name of column 2'],
  ['a suspicious cell', "ann,MARKER\nbob,'1MARKER", '', 'column 2: the apostrophe'],
  ['a last row with one cell', 'user,password\nann,x\n,MARKER', '', 'is read as a data row'],
  ['a wrong encoding', 'user,password\nann,MARKERgrün', '', 'is not UTF-8'],
  ['a column that is used as a credential', "user,code\nann,'1MARKER", '?token=${data.code}', 'code: the apostrophe'],
])('quotes no password of a table in the message about %s', (_, table, path, message) => {
  const load = { endpoints: 1, shape: [{ step: '100%', for: '1s' }] };
  const groups = { g: { type: 'http', data: 't', load, behavior: { requests: [{ url: `http://127.0.0.1:8080/${path}` }] } } };
  const parsed = parse({ data: { t: { file: 't.csv' } }, groups }, [], {}, table);
  const shown = JSON.stringify(parsed.ok ? parsed.value.notes : parsed.problems);
  expect(shown).toContain(message);
  expect(shown).not.toMatch(/MARKER|password1/);
});

it('masks a secret within a host name for the manifest, and in the lowercase form that errors have', () => {
  const rest = { variables: { token: 'Marker-4711' }, targets: { api: 'http://${vars.token}.test' } };
  const scenario = unwrap(parse(rest, [{ url: '/' }]));
  expect(maskedTargetsOf(scenario)).toEqual(['127.0.0.1:8080', '....test:80']);
  expect(unmaskedTargets(maskedTargetsOf(scenario), scenario)).toEqual(['127.0.0.1:8080', 'marker-4711.test:80']);
  expect(unmaskedTargets(['127.0.0.1:8080'], scenario)).toEqual(['127.0.0.1:8080']);
  expect(createRedactor(scenario.secrets.values).text('ENOTFOUND marker-4711.test')).toBe('ENOTFOUND ....test');
});

it('rejects a mark for a column that does not exist', () => {
  const parsed = parse({ data: { t: { file: 't.csv', secret: ['bagde'] } } }, [{ url: '/' }], {}, 'user,badge\nann,1\n');
  expect(parsed).toMatchObject({ problems: [{ message: 't.csv has no column bagde', hint: 'did you mean badge?' }] });
});

it('gives a threshold the name that is recorded, and keeps the plan hash', () => {
  const thresholds = { 'http_reqs{name:GET /a/second-value}': 'count>0' };
  const scenarioWith = (secret: boolean) => {
    const variables = { a: { default: 'first-value', secret }, b: { default: 'second-value', secret } };
    return unwrap(parse({ variables, thresholds }, [{ url: '/a/${vars.a}' }, { url: '/a/${vars.b}' }, { url: '/reset' }]));
  };
  const scenario = scenarioWith(true);
  expect(scenario.thresholds).toMatchObject([{ tags: { name: 'GET /a/... #2' }, selectorText: 'http_reqs{name:GET /a/... #2}' }]);
  expect(makePlan(scenario).hash).toBe(makePlan(scenarioWith(false)).hash);
  // Passwords from a table change neither a declared name nor the program's own tags.
  const redact = createTagRedactor(
    createRedactor([...scenario.secrets.values, 'reset', '404', '1006']),
    new Map(scenario.secrets.tagValues),
  );
  const recorded = [
    redact('name', 'GET /a/second-value'),
    redact('name', 'GET /reset'),
    redact('status', '404'),
    redact('cause', 'close-1006'),
  ];
  expect(recorded).toEqual(['GET /a/... #2', 'GET /reset', '404', 'close-1006']);
  expect(redact('to', 'http://127.0.0.1:8080/a/long/path/to/second-va')).toBe('http://127.0.0.1:8080/a/long/path/to/...');
});

it('merges the sources of variables in order, and ignores names that the scenario does not declare', async () => {
  const folder = temporaryFolder();
  const [envFile, valueFile] = [join(folder, '.env'), join(folder, 'value')];
  writeFileSync(envFile, '\ufeff# comment\r\nexport API_TOKEN="a #b"\r\nc=file\r\nd=file\r\nOTHER=1\r\n');
  writeFileSync(valueFile, 'line 1\nline 2\n\n  \n');
  vi.stubEnv('QUILT_VAR_A', 'environment').stubEnv('QUILT_VAR_apiToken', 'environment');
  const flags = { envFile: [envFile], variableFile: { c: valueFile }, variable: { d: '@flag' } };
  const variables = await readVariables(flags, 'variables: { a: 1, apiToken: 1, c: 1, d: 1, e: 1 }');
  expect(variables).toEqual(ok({ a: 'environment', apiToken: 'a #b', c: 'line 1\nline 2', d: '@flag' }));
  expect(process.env.QUILT_VAR_A).toBeUndefined();
  expect(await readVariables({ envFile: [join(folder, 'missing')] }, '')).toMatchObject({ ok: false });
});

it.each([
  ['PASSWORD=ab#cd', 'has a # that would begin a comment'],
  ['PASSWORD="ab\\"cd"', 'has unbalanced quotes'],
  ['PASSWORD="abcd', 'has unbalanced quotes'],
  ['PASSWORD: abcd', 'is not in the dotenv format'],
  ['set PASSWORD=abcd', 'is not in the dotenv format'],
  ['PASSWORD=abcd # note#1', null],
  ["PASSWORD='a#b\nPASSWORD: c' # note", null],
])('refuses the dotenv line %j only if it would be misread', async (line, message) => {
  const file = join(temporaryFolder(), '.env');
  writeFileSync(file, `OTHER=a#b\n${line}\n`);
  const read = await readVariables({ envFile: [file] }, 'variables: { password: x }');
  expect(read).toMatchObject(message === null ? { ok: true } : { problems: [{ file, line: 2, key: 'PASSWORD', message }] });
});

it('finds the secret defaults of an earlier release, so that its request names match those of a new run', () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'scenario.yaml'), 'variables: { meetingKey: room-4711, key: users, password: admin, token: "..." }');
  expect(secretsOf(folder)).toEqual(['room-4711']);
});
