// Checks that an import is always a valid scenario. The generated recordings and commands have awkward text in every
// position, and their responses contain values that later requests send, so that captures and checks are written too.

import { expect, it } from 'vitest';
import { importScenario } from '../../node/scenario/import/import-scenario.ts';
import { cases, fc } from '../support/fast-check.ts';
import { anyText } from '../support/web/awkward-text.ts';
import { type HarExchange, harOf, multipartPost } from '../support/web/har.ts';
import { imported } from '../support/web/imported-scenario.ts';

/** Returns mostly one of the usual values, so that they recur within a recording, and otherwise any text. */
const mostly = (...usual: string[]): fc.Arbitrary<string> =>
  fc.oneof({ weight: 3, arbitrary: fc.constantFrom(...usual) }, { weight: 1, arbitrary: anyText });
const few = <Item>(item: fc.Arbitrary<Item>): fc.Arbitrary<Item[]> => fc.array(item, { maxLength: 3 });
const encode = (text: string): string => encodeURIComponent(text.toWellFormed());

const TOKEN = 'a8Fk29dLq0Zx';
const name = mostly(
  'id',
  'title',
  'password',
  'csrf_token',
  'action',
  'user[name]',
  'query',
  'success',
  '',
  '7',
  '__proto__',
  '<<',
  '${vars.x}',
  'n'.repeat(90),
);
const value = mostly(
  '',
  '7',
  '12345678901234567890',
  TOKEN,
  `${TOKEN}\${x}`,
  'Night shift',
  'night-shift',
  '/items/7',
  'true',
  'v'.repeat(300),
);
const field = fc.tuple(name, value);
/** A list of check boxes repeats one name. */
const fields = fc.oneof(
  { weight: 12, arbitrary: few(field) },
  { weight: 1, arbitrary: field.map((each) => Array.from({ length: 101 }, () => each)) },
);
const form = fields.map((pairs) => pairs.map((pair) => pair.map(encode).join('=')).join('&'));
const json = fc.oneof(
  fields.map((pairs): object => Object.fromEntries(pairs)),
  fields.map((pairs): object => ({ items: [Object.fromEntries(pairs), { id: 7 }] })),
  value.map((text) => ({ jsonrpc: '2.0', id: 1, method: text })),
  value.map((text) => ({ query: '{ me { id } }', operationName: text })),
);
const origin = fc.constantFrom(
  ...Array.from({ length: 30 }, () => 'http://shop.example'),
  ...[
    'https://api.shop.example:8443',
    'HTTP://Shop.Example',
    'http://shop.example:99999',
    'http://bücher.shop.example',
    'http://shop.example:',
    'http://ann:p%40ss@shop.example',
    'http://[::1]:8080',
    'http://9_a.shop.example.',
  ],
);
const path = few(mostly('items', '7', 'login', TOKEN, 'night-shift', 'a;jsessionid=1', 's'.repeat(90))).map(
  (words) => `/${words.join('/')}`,
);
const url = fc
  .tuple(origin, path, fc.oneof(fc.constant(''), form, anyText))
  .map(([start, rest, query]) => start + rest + (query && `?${query}`));
const headerName = mostly('authorization', 'cookie', 'referer', 'origin', 'host', 'x-csrf-token', 'x-id', ':path', 'content-type');
const header = fc.tuple(headerName, fc.oneof(value, url, form, fc.constant(`Bearer ${TOKEN}`)));
const method = fc.constantFrom(
  ...Array.from({ length: 20 }, () => undefined),
  'GET',
  'POST',
  'PUT',
  'delete',
  'HEAD',
  'PROPFIND',
  '',
  'M-SEARCH',
);

const part = fc.record({ name, text: value, file: mostly('', 'a.png'), type: mostly('', 'image/png') }, { requiredKeys: ['name', 'text'] });
const parts = fc.oneof(
  few(part),
  fields.map((pairs) => pairs.map(([name, text]) => ({ name, text }))),
);
const body = fc.oneof(
  fc.constant({}),
  fc.record({ post: fc.oneof(form, json) }),
  fc.record({ post: mostly('null', '""', '[]', '1e999'), headers: fc.record({ 'content-type': mostly('application/json', 'text/xml') }) }),
  parts.map(multipartPost),
);
const page = fc.tuple(few(field), url).map(([pairs, link]) => {
  const tags = pairs.map(([key, text]) => `<input name="${key}" value="${text}"><b>${text}</b><script>${key}("${text}")</script>`);
  return `<a href="${link}">Night shift</a>${tags.join('')}`;
});
const responseHeader = fc.oneof(header, fc.tuple(fc.constant('set-cookie'), form), fc.tuple(fc.constant('location'), fc.oneof(url, path)));
const exchange = fc
  .record({
    url,
    method,
    body,
    sentHeaders: few(header),
    status: fc.constantFrom(200, 200, 200, 201, 302, 302, 304, 404, 100, 999, 0),
    response: fc.oneof(page, json, value),
    responseHeaders: few(responseHeader),
    afterMs: fc.constantFrom(0, 700, 1e9),
  })
  .map(({ body, sentHeaders, ...rest }) => {
    const { headers, ...post }: Partial<HarExchange> = body;
    return { ...rest, ...post, headers: { ...Object.fromEntries(sentHeaders), ...headers } } as HarExchange;
  });
const socket = fc.record({
  url: url.map((text) => text.replace(/^http/i, 'ws')),
  status: fc.constant(101),
  headers: few(header).map((pairs) => Object.fromEntries(pairs)),
  conversation: few(fc.tuple(fc.constantFrom('send' as const, 'receive' as const), json)),
});

/** Adds the request that follows a redirect. */
function withRedirect(first: HarExchange): HarExchange[] {
  const location = first.responseHeaders?.find(([key]) => key === 'location')?.[1];
  const target = first.status === 302 && location !== undefined ? URL.parse(location, first.url)?.href : undefined;
  return target === undefined ? [first] : [first, { url: target, response: first.response ?? '' }];
}

const recording = fc
  .tuple(fc.array(exchange, { minLength: 1, maxLength: 5 }), fc.array(socket, { maxLength: 1 }))
  .map(([exchanges, sockets]) => harOf([...exchanges.flatMap(withRedirect), ...sockets]));

const curlOption = fc.oneof(
  fc.tuple(
    fc.constant('-H'),
    header.map((pair) => pair.join(': ')),
  ),
  fc.tuple(fc.constant('-X'), mostly('PUT', 'get', 'M-SEARCH')),
  fc.tuple(fc.constantFrom('-d', '--data-raw', '--data-urlencode', '-b', '--url-query'), fc.oneof(form, value)),
  fc.tuple(
    fc.constant('--json'),
    json.map((each) => JSON.stringify(each)),
  ),
  fc.tuple(
    fc.constantFrom('-F', '--form-string'),
    fc
      .tuple(name, value, mostly('', ';type=', ';filename=', ';type=text/csv;filename=a.csv'))
      .map(([key, ...rest]) => `${key}=${rest.join('')}`),
  ),
  fc.tuple(fc.constantFrom('-u', '-A', '-e', '--oauth2-bearer'), mostly('ann:sesame', 'ann:', ':', '')),
  fc.tuple(fc.constantFrom('-m', '--retry', '--max-redirs'), fc.constantFrom('0', '0.0001', '3', '1000')),
  fc.tuple(fc.constantFrom('-L', '-G', '-I', '-k', '-g', '--digest', '--compressed', '--http2')),
);
const quoted = (text: string): string => `'${text.replaceAll('\0', '').toWellFormed().replaceAll("'", "'\\''")}'`;
const curlCommand = fc
  .tuple(url, few(curlOption))
  .map(([address, options]) => `curl ${[address, ...options.flat()].map(quoted).join(' ')}`);
const curlScript = fc.array(curlCommand, { minLength: 1, maxLength: 2 }).map((commands) => commands.join('\n'));

it.each([
  ['a HAR file', recording],
  ['curl commands', curlScript],
])('imports %s as a valid scenario, or says why it cannot', async (_, source) => {
  const outcomes = { imported: 0, refused: 0 };
  await fc.assert(
    fc.property(source, anyText, (text, fileName) => {
      const result = importScenario({ name: fileName, text });
      outcomes[result.ok ? 'imported' : 'refused'] += 1;
      // This throws the problems that the scenario parser finds.
      if (result.ok) imported(text, { name: fileName });
      else for (const problem of result.problems) expect(problem.hint).toBeTruthy();
    }),
    cases(100),
  );
  expect(outcomes.imported).toBeGreaterThan(outcomes.refused);
});
