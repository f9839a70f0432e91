// Tests the requests imported from curl commands in various syntaxes: as browsers copy them for bash and the Windows
// command prompt, and as users type them.

import { describe, expect, it } from 'vitest';
import { importScenario } from '../../../../node/scenario/import/import-scenario.ts';
import { imported, type RenderedImportRequest, requestsOf } from '../../../support/web/imported-scenario.ts';

/** test/integration/web/curl-parity.test.ts compares these with curl's too. */
const DEFAULT_HEADERS = ['user-agent: quilt-swarm', 'accept: */*'];

/** Describes a request as its method and URL, its headers as `name: value`, and finally its body. */
const describeRequest = ({ method, origin, path, headers, body }: RenderedImportRequest): string[] => [
  `${method} ${origin}${path}`,
  ...Object.entries(headers)
    .filter(([name]) => !DEFAULT_HEADERS.includes(`${name}: ${headers[name]}`))
    .map(([name, value]) => `${name}: ${value}`),
  ...(body === undefined ? [] : [body]),
];

const FORM = 'content-type: application/x-www-form-urlencoded';
const JSON_TYPE = 'content-type: application/json';

describe('a hand-written command', () => {
  it.each<[string, ...string[]]>([
    ['curl http://h/', 'GET http://h/'],
    ['$ curl -sS h:8080/a', 'GET http://h:8080/a'],
    ['curl "http://h/a?b=1&c=2"', 'GET http://h/a?b=1&c=2'],
    ['curl http://h/a?b=1&c=2', 'GET http://h/a?b=1&c=2'],
    ['curl -XDELETE http://h/a', 'DELETE http://h/a'],
    ["curl -X PATCH 'http://h/a' -H 'X-A:  b ' -H 'Accept:'", 'PATCH http://h/a', 'x-a: b'],
    ['curl -r 0-99 http://h/', 'GET http://h/', 'range: bytes=0-99'],
    ['curl --range 500 http://h/', 'GET http://h/', 'range: bytes=500-'],
    ['curl -A Mozilla/5.0 -e http://h/from http://h/', 'GET http://h/', 'user-agent: Mozilla/5.0', 'referer: http://h/from'],
    ['curl -I http://h/', 'HEAD http://h/'],
    ["curl http://h/ -d 'a=1' -d b=2", 'POST http://h/', FORM, 'a=1&b=2'],
    ['curl http://h/ --data-raw @x', 'POST http://h/', FORM, '@x'],
    ["curl http://h/ --data-urlencode 'a=x y&z' --data-urlencode '=é'", 'POST http://h/', FORM, 'a=x+y%26z&%C3%A9'],
    ["curl -G http://h/s?x=1 -d a=b --data-urlencode 'q=R&D'", 'GET http://h/s?x=1&a=b&q=R%26D'],
    [`curl --json '{"a":[1,"b"]}' http://h/`, 'POST http://h/', JSON_TYPE, 'accept: application/json', '{"a":[1,"b"]}'],
    [`curl http://h/ -H 'content-type: application/json' -d '{ "a": 1 }'`, 'POST http://h/', JSON_TYPE, '{ "a": 1 }'],
    [`curl http://h/ -H 'content-type: application/json' -d '{ "a": 1.10 }'`, 'POST http://h/', JSON_TYPE, '{ "a": 1.10 }'],
    [
      `curl http://h/ -H 'content-type: application/json' -d '{"a": 9007199254740993}'`,
      'POST http://h/',
      JSON_TYPE,
      '{"a": 9007199254740993}',
    ],
    ['curl -u ann:one:two http://h/', 'GET http://h/', `authorization: Basic ${btoa('ann:one:two')}`],
    ['curl http://ann:one@h/x', 'GET http://h/x', `authorization: Basic ${btoa('ann:one')}`],
    ["curl -b 'a=b; c=d' http://h/", 'GET http://h/', 'cookie: a=b; c=d'],
    ['curl -A robot/1 -e http://x/ http://h/', 'GET http://h/', 'user-agent: robot/1', 'referer: http://x/'],
    ['curl \\\n  -H "a: \\"b\\" \\$c" \\\n  http://h/ # and that is all', 'GET http://h/', 'a: "b" $c'],
    ["curl http://h/ -d 'it'\\''s'", 'POST http://h/', FORM, "it's"],
    ['curl http://h/ > out.txt 2>/dev/null | jq .', 'GET http://h/'],
    ['HOST=http://h\ncurl "$HOST/a" -d \'a${b}\'', 'POST http://h/a', FORM, 'a${b}'],
    ['curl -T ./a.bin http://h/a', 'PUT http://h/a', 'content-type: application/octet-stream', 'a file'],
    ['curl http://h/ --data-binary @a.json', 'POST http://h/', FORM, 'a file'],
  ])('%s', (command, ...expected) => {
    const [request, ...others] = requestsOf(imported(command));
    expect(others).toEqual([]);
    expect(describeRequest(request as RenderedImportRequest)).toEqual(expected);
  });

  it('sends forms with files', () => {
    const [request] = requestsOf(
      imported(`curl http://h/ -F 'a=b;type=text/x;charset=utf-8' -F c=d -F 'e=@./f.pdf;filename=g.pdf' --form-string 'h=@i'`),
    );
    const parts = request?.body?.split(/------quilt-swarm-\w+(?:--)?\r\n/).map((part) => part.trim().replaceAll('\r\n', ' '));
    expect(parts).toEqual([
      '',
      'content-disposition: form-data; name="a" content-type: text/x;charset=utf-8  b',
      'content-disposition: form-data; name="c"  d',
      'content-disposition: form-data; name="e"; filename="g.pdf" content-type: application/pdf  a file',
      'content-disposition: form-data; name="h"  @i',
      '',
    ]);
  });
});

it('an API key in place of a user name becomes a variable', () => {
  const { scenario, options } = imported('curl https://h/v1/charges -u sk_test_4711: -d amount=1');
  expect(scenario.variables).toEqual({ api_key: 'sk_test_4711' });
  expect(options.requests[0]?.auth).toEqual({ basic: { user: 'sk_test_4711', password: '' } });
});

it('several commands become one journey with shared options', () => {
  const { options, notes } = imported(`
    curl -k -L --http2 -m 5 --retry 2 -c jar.txt https://h/login -d user=ann -d password=pass
    sleep 1; curl -b jar.txt https://h/a https://h/b --next -X POST https://api.h/c -H "authorization: Bearer $TOKEN"`);
  expect(options.requests.map(({ url }) => url)).toEqual(['/login', '/a', '/b', 'https://api.h/c']);
  expect(options).toMatchObject({ insecureTls: true, http2: true, cookies: true, redirects: 10 });
  expect(options.requests.map(({ timeout, retries }) => [timeout, retries])).toEqual([[5000, 2], ...Array(3).fill([undefined, undefined])]);
  expect(notes).toEqual([expect.stringContaining('$TOKEN'), '--http2, -k, -L: used in only some commands, but applied to all requests']);
});

it('an option that all commands share is written once', () => {
  const { options, notes } = imported('curl -L -m 5 http://h/a; curl -L -m 5 http://h/b');
  expect(options).toMatchObject({ timeout: 5000, requests: [{ url: '/a' }, { url: '/b' }] });
  expect(options.requests.some(({ timeout }) => timeout !== undefined)).toBe(false);
  expect(notes).toEqual([]);
});

it('without -L, a redirect counts as a failure, except after a form submission', () => {
  const { options } = imported("curl 'http://h/home' -b 'session=expired'; curl http://h/order -d a=b; curl http://h/api --json '{}'");
  const form = [
    [200, 299],
    [300, 399],
  ];
  expect(options).toMatchObject({ redirects: 0, expect: [[200, 299]] });
  expect(options.requests.map(({ expect: expected }) => expected)).toEqual([undefined, form, undefined]);
});

it('keys in a URL become variables, but parameters that only have such a name do not', () => {
  const { scenario, options, secrets } = imported("curl 'http://h/a?key=AIzaSy4711&sort_key=title&access_token=eyJ0eXAi1&token=next'");
  expect(scenario.variables).toEqual({ key: 'AIzaSy4711', access_token: 'eyJ0eXAi1' });
  expect(options.requests[0]?.url).toBe('/a?key=AIzaSy4711&sort_key=title&access_token=eyJ0eXAi1&token=next');
  expect(secrets).toEqual(scenario.variables);
});

it.each([
  'http://h/ -u ann:MARKER1',
  'http://ann:MARKER1@h/',
  'http://h/ -x http://proxy:3128 -U ann:MARKER1',
  "http://h/ -b 'sid=MARKER1; theme=dark'",
  "http://h/ -H 'Ocp-Apim-Subscription-Key: MARKER1'",
  "http://h/ -H 'referer: http://h/reset?token=MARKER1&a=b'",
  "http://h/ -H 'referer: http://other/reset?token=MARKER1'",
  "'http://h/a;jsessionid=MARKER1?X-Amz-Signature=MARKER2%2B'",
  "'http://h/?next=%2Fa%3Ftoken%3DMARKER1'",
  "http://h/ -d 'pass=MARKER1&accessCode=MARKER2'",
  'http://h/ -F passcode=MARKER1',
  `http://h/ --json '{"a":{"passcode":"MARKER1"},"id":"eyJMARKER2abc.def.ghi"}'`,
  `http://h/ --json '{"a":1,"a":2,"password":"MARKER1"}'`,
  "http://h/ -H 'content-type: text/xml' -d '<a><password>MARKER1</password></a>'",
])('the secrets of curl %s are sent, but are not in the scenario', (args) => {
  const result = imported(`curl ${args}`);
  expect(result.text + result.notes.join()).not.toContain('MARKER');
  for (const marker of args.match(/MARKER\d/g) ?? []) expect(JSON.stringify(result.options)).toContain(marker);
});

describe('standard input', () => {
  const send = "curl http://h/ -H 'content-type: application/json' -d @-";
  it.each<[string, string, string]>([
    ['lines', `ID=7; ${send} <<EOF\n{"a": $ID, "b": "it's"}\nEOF\ncurl http://h/next`, `{"a": 7, "b": "it's"}`],
    ['a quoted here-document', `${send} <<'EOF' | jq .\n{"a": "$ID"}\nEOF\ncurl http://h/next`, '{"a": "$ID"}'],
    ['a here-string', `${send} <<< '{"a":1}'; curl http://h/next`, '{"a":1}'],
    ['an echo', `echo -n '{"a":1}' | ${send}; curl http://h/next`, '{"a":1}'],
    ['a file', `cat a.json | ${send}; curl http://h/next`, 'a file'],
    ['a redirected file', `${send} < a.json; curl http://h/next`, 'a file'],
  ])('%s', (_, script, body) => {
    expect(requestsOf(imported(script)).map((request) => [request.path, request.body])).toEqual([
      ['/', body],
      ['/next', undefined],
    ]);
  });
  it('gets a note if the script does not define it', () => {
    const { options, notes } = imported(`date | ${send}`);
    expect(options.requests[0]?.file).toBe('./body.txt');
    expect(notes).toEqual(['data from standard input (@-) cannot be imported: save it as body.txt next to the scenario']);
  });
});

it('imports Postman output, with quoted file names and placeholders', () => {
  const { options, notes } = imported(
    `curl --location 'http://h/{{id}}' --form 'a="b"' --form 'c=@"/C:/pictures/my photo.png"' --form 'd="@e"'`,
  );
  expect(options.requests[0]?.multipart).toEqual({ a: 'b', c: { file: './my photo.png', type: 'image/png' }, d: '@e' });
  expect(notes).toEqual([expect.stringMatching(/^\{\{id\}\}: fill in the values/), 'copy /C:/pictures/my photo.png next to the scenario']);
});

it('numeric and bare hosts get readable target names', () => {
  const { scenario } = imported(
    'curl http://127.0.0.1:91/a http://127.0.0.1:9102/b http://10.0.0.5:80/c http://localhost:91/ http://api:80/',
  );
  expect(Object.keys(scenario.targets)).toEqual(['localhost_91', 'localhost_9102', 'host_10_0_0_5_80', 'localhost_91_2', 'api_80']);
});

describe('a value that a script extracts from a response', () => {
  const token = 'curl -s "$BASE/token" -d "a=b"';
  it.each<[string, string, unknown]>([
    ['jq', `TOKEN=$(${token} | jq -r '.data[0].access_token')`, '$.data[0].access_token'],
    ['jq, over several lines and in quotes', `export TOKEN="$(curl -s \\\n  "$BASE/token" -d 'a=b' |\n jq -r ".token")"`, '$.token'],
    ['Python', `TOKEN=\`${token} | python3 -c "import sys, json; print(json.load(sys.stdin)['a']['t'])"\``, '$["a"]["t"]'],
    ['nothing', `TOKEN=$(${token} | tr -d '"')`, { text: true }],
    ['sed', `TOKEN=$(${token} | sed 's/x//')`, { text: true }],
  ])('%s', (program, line, capture) => {
    const { options, notes } = imported(`BASE=http://h\n${line}\ncurl -H "Authorization: Bearer $TOKEN" $BASE/me`);
    expect(options.requests).toMatchObject([
      { method: 'POST', url: '/token', form: { a: 'b' }, captures: { TOKEN: capture } },
      { url: '/me', headers: { Authorization: 'Bearer ${captured.TOKEN}' } },
    ]);
    expect(notes).toEqual(program === 'sed' ? [expect.stringMatching(/^TOKEN is the whole response of http:\/\/h\/token/)] : []);
  });
  it('is captured where the script uses it, under a unique name', () => {
    const { options, notes } = imported(`
      UP=$(curl -o /dev/null -w '%{http_code}' http://h/health) # it's up
      A=$(date); A=$(curl http://h/1 | jq .id); curl "http://h/$A/$(curl http://h/2 | jq .id)"; A=$(curl http://h/3 | jq .id); curl http://h/$A`);
    expect(options.requests.map(({ url, captures }) => [url, captures])).toEqual([
      ['/health', {}],
      ['/1', { A: '$.id' }],
      ['/2', { id: '$.id' }],
      ['/${captured.A}/${captured.id}', {}],
      ['/3', { A2: '$.id' }],
      ['/${captured.A2}', {}],
    ]);
    expect(notes).toEqual([expect.stringContaining('$A from your shell')]);
  });
  it.each(['$('.repeat(1e5), '$(a "'.repeat(1e4), '`'.repeat(1e5), "#'".repeat(1e5)])(
    'is parsed quickly even for pathological input: %.8s',
    (text) => {
      importScenario({ name: 'x', text: `curl http://h/ ${text}` });
    },
    5000,
  );
});

describe('a command copied from a browser', () => {
  const [target, accept, custom] = ['GET https://h/a?b=%20&c=d', 'accept: application/json', 'x-a: "é" !'];
  const form = ['POST https://h/', FORM, 'a=%22%5C&b=100%25'];
  it.each<[string, string, string[]]>([
    [
      'Chromium for bash',
      `curl 'https://h/a?b=%20&c=d' \\\n  -H 'accept: application/json' \\\n  -H 'sec-fetch-mode: cors' \\\n  -H 'user-agent: Mozilla/5.0' \\\n  -H $'x-a: "\\u00e9" \\u0021'`,
      [target, 'user-agent: Mozilla/5.0', accept, 'sec-fetch-mode: cors', custom],
    ],
    [
      'Chromium for Windows',
      `curl ^"https://h/a?b=^%^20^&c=d^" ^\r\n  -H ^"accept: application/json^" ^\r\n  -H ^"sec-fetch-mode: cors^" ^\r\n  -H ^"x-a: ^\\^"^é^\\^" ^!^"`,
      [target, accept, 'sec-fetch-mode: cors', custom],
    ],
    [
      'older Chromium for Windows',
      `curl "https://h/" ^\n  -H "content-type: application/x-www-form-urlencoded" ^\n  --data-raw "a="%"22"%"5C&b=100"%"25" ^\n  --compressed`,
      [...form.slice(0, 1), FORM, 'accept-encoding: deflate, gzip, br, zstd', ...form.slice(2)],
    ],
    [
      'Firefox for bash',
      `curl 'https://h/a?b=%20^&c=d' \\\n  -H 'User-Agent: Mozilla/5.0 Firefox/140.0' \\\n  -H 'Accept: application/json' \\\n  -H $'X-A: "\\xe9" \\041'`,
      [target, 'user-agent: Mozilla/5.0 Firefox/140.0', accept, custom],
    ],
    [
      'Safari',
      `curl 'https://h/a?b=%20&c=d' \\\n-X 'GET' \\\n-H 'Accept: application/json' \\\n-H 'User-Agent: Mozilla/5.0' \\\n-H $'X-A: "\\u00e9" !'`,
      [target, 'user-agent: Mozilla/5.0', accept, custom],
    ],
  ])('%s', (_, command, expected) => {
    const [request] = requestsOf(imported(command));
    expect(describeRequest(request as RenderedImportRequest)).toEqual(expected);
  });

  it('a JSON body for Windows, with newlines and backslashes', () => {
    const body = '{"a":"\\\\ \\n \\"","b":"^&|<>%PATH%"}';
    // Escapes the body as Chromium does.
    const escaped = body
      .replace(/\\/g, '\\\\')
      .replace(/"/g, '\\"')
      .replace(/[^a-zA-Z0-9\s_\-:=+~'/.',?;()*`]/g, '^$&')
      .replace(/%(?=[a-zA-Z0-9_])/g, '%^');
    const [request] = requestsOf(imported(`curl ^"http://h/^" ^\n  -H ^"content-type: application/json^" ^\n  --data-raw ^"${escaped}^"`));
    expect(request?.body).toBe(body);
  });

  it('several commands together, for both shells', () => {
    const urls = (text: string): (string | undefined)[] => imported(text).options.requests.map(({ url }) => url);
    expect(urls("curl 'http://h/a' ;\ncurl 'http://h/b'")).toEqual(['/a', '/b']);
    expect(urls('curl ^"http://h/a^" &\r\ncurl ^"http://h/b^"')).toEqual(['/a', '/b']);
  });
});

it.each([
  ["curl 'http://h/", 'unterminated quote'],
  ['curl -X POST', 'has no curl command with a URL'],
  ['curl "$HOST/a"', 'cannot determine the target of this URL: http://${vars.HOST}/a'],
  ["curl '{{base_url}}/a'", 'cannot determine the target of this URL: http://{{base_url}}/a'],
  ['curl ftp://h/a', 'cannot determine the target of this URL: ftp://h/a'],
  ['Invoke-WebRequest -Uri "http://h/"', 'is a PowerShell command'],
  ['curl http://h/ --resolve h:80:10.0.0.1', 'the curl option --resolve is not supported'],
  ['curl -sSn http://h/', 'the curl option -n is not supported'],
  ["curl http://h/ --data-urlencode 'a@b.txt'", 'the curl option --data-urlencode with the file b.txt is not supported'],
  ['curl http://h/ -b jar.txt', 'the curl option --cookie with a file is not supported'],
  ['curl http://h/ -H @headers.txt', 'the curl option --header with the file headers.txt is not supported'],
  ['hello', 'is not in a recognized format'],
])('rejects %s', (text, message) => {
  expect(importScenario({ name: 'x', text })).toMatchObject({ ok: false, problems: [{ code: 'QUILT_IMPORT', file: 'x', message }] });
});

it.each([
  "-u 'ann:a${MARKER}b'",
  "-H 'X-Api-Key: a${MARKER}b'",
  "-d 'password=a${MARKER}b'",
  `--json '{"password":"a\${MARKER}b"}'`,
  "-H 'Content-Type: text/xml' -d '<password>a${MARKER}b</password>'",
])('takes a secret that looks like a reference out of the scenario: %s', (flags) => {
  const { text, scenario } = imported(`curl http://h/ ${flags}`);
  expect(text).not.toContain('MARKER');
  expect(Object.values(scenario.variables)).toEqual(['a${MARKER}b']);
});
