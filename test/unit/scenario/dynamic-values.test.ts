// Tests generated values, tokens and signatures from a scenario's text to the rendered request, and their validation.

import { generateKeyPairSync, subtle } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { createRunValues, withValueSource } from '../../../node/api/value-source.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { endpointType } from '../../../node/endpoints/http/index.ts';
import type { HttpOptions } from '../../../node/endpoints/http/options.ts';
import { compileItemList } from '../../../node/plan/for-each.ts';
import { compileJsonTemplate } from '../../../node/plan/template.ts';
import { maskScenario } from '../../../node/scenario/mask-scenario.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { withDynamicNames } from '../../../node/scenario/validate/dynamic-names.ts';
import { namesAt } from '../../../node/scenario/validate/names-at.ts';
import { resolveVariables, substituteTree } from '../../../node/scenario/variables.ts';

const NOW_MS = Date.UTC(2026, 2, 1, 12);
const pairs = {
  rsa: generateKeyPairSync('rsa', { modulusLength: 2048 }),
  'P-256': generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  'P-384': generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  'P-521': generateKeyPairSync('ec', { namedCurve: 'P-521' }),
};
const contents: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    Object.entries(pairs).map(([name, { privateKey }]) => [`./${name}`, String(privateKey.export({ type: 'pkcs8', format: 'pem' }))]),
  ),
  './secret': 'a-shared-${secret}\n',
  'rows.csv': `row\n${[...Array(100).keys()].join('\n')}\n`,
};
const files = {
  read: (path: string) => (path in contents ? ok(Buffer.from(contents[path] ?? '')) : fail({ code: 'QUILT_FILE', message: `no ${path}` })),
  fileExists: () => false,
  commandExists: () => false,
};

const groupOf = (behavior: object, endpoints = 1, extra = {}) => ({
  type: 'http',
  load: { endpoints, shape: [{ step: '100%', for: '1s' }] },
  behavior: { baseUrl: 'http://a', requests: [{ url: '/' }], ...behavior },
  ...extra,
});
const parse = (scenario: object) =>
  parseScenario(JSON.stringify({ name: 'a', ...scenario }), 'a.yaml', { endpointTypes: [endpointType], files });

function valid(scenario: object) {
  const parsed = parse(scenario);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value;
}

function render(json: unknown, sections = {}) {
  const scenario = valid({ groups: { users: groupOf({ requests: [{ url: '/', method: 'POST', json }] }) }, ...sections });
  const run = createRunValues(scenario, () => NOW_MS, 'run-1');
  const values = withValueSource({}, run, { reportGeneratorError: () => expect.unreachable() }, [0]);
  const options = scenario.groups[0]?.behavior as HttpOptions;
  return JSON.parse(compileJsonTemplate(options.requests[0]?.json).render(values) ?? '');
}

describe('generated values', () => {
  it.each([
    ['${now}', '2026-03-01T12:00:00.000Z'],
    ['${now-1h30m}', '2026-03-01T10:30:00.000Z'],
    ['${now.date - 30d}', '2026-01-30'],
    ['${now.http}', 'Sun, 01 Mar 2026 12:00:00 GMT'],
    ['${now.unix + 15m}', 1772367300],
    ['${now.unixMs}000000', '1772366400000000000'],
    ['${now.unix + ${vars.ttl} | string}', '1772366460'],
    ['${random.int(-3, -3)}', -3],
    ['${random.float(2, 2, 2)} EUR', '2.00 EUR'],
    ['${random.string(3, x)}', 'xxx'],
    ['${random.pick(007)}', '007'],
    ['${random.pick(a b) | url}', 'a%20b'],
    ['${run.id}/$${uuid}', 'run-1/${uuid}'],
    ['"${iteration}', '"0'],
    [{ '${iteration}': ['${iteration}'] }, { 0: [0] }],
    [
      ['${vars.uuid}', '${vars.now}', '${vars.iteration}'],
      ['u', 'n', 5],
    ],
  ])('render %j', (json, expected) => {
    expect(render(json, { variables: { ttl: '1m', uuid: 'u', now: 'n', iteration: 5 } })).toEqual(expected);
  });

  it('reach every choice and both limits', () => {
    const drawn = (template: string): unknown[] => [...new Set(render(Array(100).fill(template)))].sort();
    expect([drawn('${random.int(1, 3)}'), drawn('${random.pick(a, b)}')]).toEqual([
      [1, 2, 3],
      ['a', 'b'],
    ]);
  });
});

describe('signatures', () => {
  it.each([
    ['sha1', 'effcdf6ae5eb2fa2d27416d5f184df9c259a7c79'],
    ['sha256', '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843'],
  ])('match test case 2 of RFC 2202 and RFC 4231 with %s', (algorithm, digest) => {
    const hmac = { algorithm, key: '4a656665', keyEncoding: 'hex', message: 'what do ya want for nothing?' };
    expect(render('${values.mac}', { values: { mac: { hmac } } })).toBe(digest);
  });

  it.each([
    ...['256', '384', '512'].flatMap((bits) => [
      [`HS${bits}`, 'secret'],
      [`RS${bits}`, 'rsa'],
    ]),
    ...[
      ['ES256', 'P-256'],
      ['ES384', 'P-384'],
      ['ES512', 'P-521'],
    ],
  ])('of a %s token pass Web Crypto', async (algorithm = '', keyName = '') => {
    const jwt = { algorithm, key: `./${keyName}`, header: { kid: 'k' }, claims: { sub: 'é', nbf: '${now.unix - 1s}' }, expiresIn: '1m' };
    const [header = '', payload = '', signature = ''] = render('${values.token}', { values: { token: { jwt } } }).split('.');
    expect([header, payload].map((part) => JSON.parse(Buffer.from(part, 'base64url').toString()))).toEqual([
      { alg: algorithm, typ: 'JWT', kid: 'k' },
      { sub: 'é', iat: 1772366400, exp: 1772366460, nbf: 1772366399 },
    ]);
    const name = { H: 'HMAC', R: 'RSASSA-PKCS1-v1_5' }[algorithm.charAt(0)] ?? 'ECDSA';
    const parameters = { name, hash: `SHA-${algorithm.slice(2)}`, namedCurve: keyName };
    const spki = pairs[keyName as keyof typeof pairs]?.publicKey.export({ type: 'spki', format: 'der' });
    const key = await subtle.importKey(spki ? 'spki' : 'raw', spki ?? Buffer.from('a-shared-${secret}'), parameters, false, ['verify']);
    expect(await subtle.verify(parameters, key, Buffer.from(signature, 'base64url'), Buffer.from(`${header}.${payload}`))).toBe(true);
  });

  it('keep their keys secret, wherever a key comes from', () => {
    const values = { a: { jwt: { key: 'plain' } }, b: { hmac: { key: '${vars.x}', message: '' } }, c: { jwt: { key: './secret' } } };
    const scenario = { variables: { x: 'ordinary' }, values, groups: { users: groupOf({}) } };
    expect([...valid(scenario).secrets.values].sort()).toEqual(['a-shared-${secret}', 'ordinary', 'plain']);
    expect(maskScenario(JSON.stringify(scenario))).not.toMatch(/plain|ordinary/);
  });
});

it('items inherit the secrecy of their list', () => {
  const requests = [
    { url: '/', captures: { tokens: '$.a', users: '$.b' } },
    { forEach: '${captured.tokens}', url: '/${item}' },
    { forEach: '${captured.users}', as: 'user', url: '/${user.id}', auth: { bearer: '${user.code}' } },
  ];
  expect(valid({ groups: { users: groupOf({ requests }) } }).secrets.references.users).toEqual(['captured.tokens', 'item', 'user.code']);
});

it('groups that share unique rows get what they need, and divide the rest by their sizes', () => {
  const group = (behavior: object, endpoints: number) => groupOf(behavior, endpoints, { data: 'rows' });
  const groups = { a: group({}, 1), b: group({ iterations: 20 }, 5), c: group({}, 3) };
  const scenario = valid({ data: { rows: { file: 'rows.csv', per: 'iteration', unique: true } }, groups });
  expect(scenario.groups.map(({ dataRowFirst, dataRowCount }) => `${dataRowFirst}+${dataRowCount}`)).toEqual(['0+20', '20+20', '40+60']);
});

const url = (path: string) => ({ requests: [{ url: path }] });
const perIteration = { data: { rows: { file: 'rows.csv', per: 'iteration', unique: true } } };

it.each<[object, object, string]>([
  [url('/${random.int(5, 1)}'), {}, 'write the lowest and the highest whole number'],
  [url('/${random.int}'), {}, 'write the lowest and the highest whole number'],
  [url('/${random.integer(1, 5)}'), {}, 'use one of: random.int,'],
  [url('/${now + 5}'), {}, 'the offset must be a duration'],
  [url('/${now.iso}'), {}, 'use one of: now, now.date'],
  [url('/${item}'), {}, '${item} is not defined here'],
  [url('/${values.a}'), { values: { a: '${values.b}', b: '${data.x}' } }, '${values.a} uses ${data.x}, which is not defined here'],
  [url('/${values.a}'), { values: { a: '${request.body}' } }, 'used in a header'],
  [{}, { values: { a: '${values.b}', b: '${values.a}' } }, 'depends on itself'],
  [{}, { name: '${uuid}' }, '${uuid} is not defined here'],
  [{}, { values: { a: { jwt: { algorithm: 'ES256', key: './P-384' } } } }, 'ES256 needs an EC key on the curve P-256'],
  [{}, { values: { a: { jwt: { algorithm: 'RS256', key: 'not-a-pem' } } } }, 'RS256 needs an unencrypted private key'],
  [{}, { values: { a: { jwt: { key: './rsa' } } } }, 'HS256 needs a shared secret'],
  [{}, { values: { a: { hmac: { key: 'xyz-xyz', keyEncoding: 'hex', message: '' } } } }, 'is not valid hex'],
  [{}, { data: { rows: { file: 'rows.csv', order: 'random' } } }, 'requires per: iteration'],
  [{ iterations: 101 }, perIteration, 'needs 101 unique rows, but rows.csv has 100 left'],
  [{ before: [{ url: '/${data.row}' }] }, perIteration, 'runs before the first iteration'],
  [{ requests: [{ forEach: 'a, b', url: '/' }] }, {}, 'expected a list, a count'],
  [{ requests: [{ forEach: [1], as: 'data', url: '/' }] }, {}, 'not already a placeholder'],
  [{ requests: [{ forEach: [1], if: '${item}', url: '/' }] }, {}, '${item} is not defined here'],
  [{ requests: [{ concurrency: 2, url: '/' }] }, {}, 'requires forEach or parallel'],
])('rejects %j with %j', (behavior, sections, expected) => {
  const parsed = parse({ groups: { users: groupOf(behavior, 1, 'data' in sections ? { data: 'rows' } : {}) }, ...sections });
  expect(parsed.ok ? '' : parsed.problems.map(({ message, hint }) => `${message}: ${hint}`).join('\n')).toContain(expected);
});

it.each([
  ['setup.rooms', ['empty-setup-list']],
  ['captured.rooms', []],
])('reports the empty list %s as %j', (name, expected) => {
  const causes: string[] = [];
  const owner = { values: { [name]: '[]' }, reportGeneratorError: (cause: string) => void causes.push(cause) };
  expect([compileItemList(`\${${name}}`).render(owner, {}), causes]).toEqual([[], expected]);
});

describe('a group with several tables', () => {
  const data = { a: { file: 'rows.csv', unique: true }, b: { file: 'rows.csv', per: 'iteration', secret: ['row'] } };

  it.each([
    [['a', 'b'], url('/${data.row}'), 'write ${data.a.row} or ${data.b.row}'],
    [['a'], url('/${data.a.row}/${data.b.row}'), 'write ${data.row} or ${data.a.row}'],
    [['a', 'b'], { before: [{ url: '/${data.b.row}' }] }, 'only from a table with per: endpoint'],
    [['a', 'c'], {}, 'there is no data named c'],
    [['a', 'a'], {}, 'a is listed twice'],
  ])('explains a mistake with %j and %j', (names, behavior, expected) => {
    expect(JSON.stringify(parse({ data, groups: { users: groupOf(behavior, 1, { data: names }) } }))).toContain(expected);
  });

  it('shares unique rows with other groups, and has the secret columns of each table', () => {
    const groups = (endpoints: number) => ({ one: groupOf({}, 60, { data: 'a' }), two: groupOf({}, endpoints, { data: ['b', 'a'] }) });
    const scenario = valid({ data, groups: groups(40) });
    expect(scenario.groups[1]?.otherTables).toMatchObject([{ data: { name: 'a' }, dataRowFirst: 60 }]);
    expect(scenario.secrets.references).toEqual({ one: [], two: ['data.b.row'] });
    expect(JSON.stringify(parse({ data, groups: groups(41) }))).toContain('needs 41 unique rows, but rows.csv has 40 left');
  });
});

it.each(['requests', 'before', 'after'])('the names in scope in %s take work in proportion to the requests', (list) => {
  const visitsFor = (count: number): number => {
    let visits = 0;
    const ownKeys = (request: object): string[] => {
      visits++;
      return Object.keys(request);
    };
    const requestAt = (index: number) =>
      new Proxy({ url: `/\${captured.id${index}}`, captures: { [`id${index + 1}`]: '$.id' } }, { ownKeys });
    const root = { groups: { users: groupOf({ [list]: [...Array(count).keys()].map(requestAt) }) } };
    const resolved = resolveVariables({}, {});
    substituteTree(
      root,
      resolved,
      withDynamicNames(namesAt(root, { tables: new Map(), quotable: new Map() }, [endpointType]), root, [endpointType]),
    );
    expect(resolved.findings).toMatchObject([{ message: '${captured.id0} is not defined here' }]);
    return visits;
  };
  expect(visitsFor(100)).toBe(10 * visitsFor(10));
});
