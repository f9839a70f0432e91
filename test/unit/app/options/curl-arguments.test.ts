// A command line holds our flags and curl's options, some of which have the same names.

import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { splitArguments } from '../../../../node/app/options/curl-arguments.ts';
import { maskArguments } from '../../../../node/app/options/secret-arguments.ts';
import { readScenarioFile } from '../../../../node/app/plan/read-scenario.ts';
import { argsBeyondForm, rerunArgs } from '../../../../node/app/report/start-record.ts';
import { command } from '../../../../node/cli/commands/run.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { addressStarter } from '../../../../node/scenario/starter.ts';

const URL = 'http://127.0.0.1/';
const wordsOf = (line: string): string[] => line.replaceAll('URL', URL).split(' ');

it.each([
  ['curl URL -d a=1 -u b:c -e d --users 5', 'URL --users 5', 'data user referer'],
  ['URL -d 5s -u 3 -e a=b --json', 'URL -d 5s -u 3 -e a=b --json', ''],
  ['--json -q curl -sSi --json {} --rate 5 127.0.0.1/', '--json -q --rate 5 URL', 'json'],
  ['--url URL -b a=b -L --compressed -kH curl', 'URL -kH curl', 'cookie location compressed'],
  ['URL --data a --data-raw=b --data-binary -c', 'URL', 'data data-raw data-binary'],
  ['URL -r 5 --output a', 'URL -r 5 --output a', ''],
  ['--tag curl test.yaml', '--tag curl test.yaml', ''],
  ['URL curl --url URL --console 8000', 'URL --console 8000', ''],
])('splits %s', (line, own, names) => {
  const split = splitArguments(command(), wordsOf(line));
  expect(split.ok && [split.value.own, split.value.curlArguments.map(({ name }) => name).join(' ')]).toEqual([wordsOf(own), names]);
});

it.each([
  ['curl URL --resolve a:80:b', '--resolve is not supported', /Host/],
  ['curl URL -sSz today', '-z is not supported', /remove it/],
  ['curl URL --usrs 5', '--usrs is not supported', /did you mean --users/],
  ['curl URL -H', '-H has no value', /whole command/],
])('refuses %s', (line, message, hint) => {
  const problems = [{ message: `the curl option ${message}`, hint: expect.stringMatching(hint) }];
  expect(splitArguments(command(), wordsOf(line))).toMatchObject({ problems });
});

async function read(line: string) {
  const run = command().action(() => {});
  const flags = run.parse(wordsOf(line), { from: 'user' }).opts();
  return readScenarioFile(run.args[0] ?? '', flags, null, { endpoints: flags.users, rate: flags.rate, for: flags.for });
}

it.each([
  ['curl URL http://127.0.0.1/b', 'more than one URL'],
  ['curl URL[1-9]', 'curl would expand'],
  ['curl URL -b jar.txt', '--cookie with a file'],
  ['URL --user 50', '--user has no password'],
  ['curl URL -A ', '--user-agent without a text'],
  ['curl URL -d a\ufffd', 'not UTF-8'],
  ['curl URL -d a -F b=c', 'more than one body'],
  ['curl URL -x socks5://127.0.0.1', '--proxy with SOCKS'],
  ['curl URL -m soon', '--max-time is not a number'],
  ['curl URL -F a=@missing.png', '--form: '],
  ['URL --iterations 0', 'whole number'],
  ['URL --iterations 5 --rate 1 --for 9s', 'already set the duration'],
  ['ws://127.0.0.1/ --iterations 5', 'only to the URL of an HTTP request'],
  ['test.yaml --compressed', '--compressed applies only to a URL'],
])('refuses the request %s', async (line, message) => {
  expect(await read(line)).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] });
});

it('refuses a query from a file that is not UTF-8', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quilt-curl-'));
  const path = join(folder.path, 'query.txt');
  writeFileSync(path, 'q=Köln', 'latin1');
  expect(await read(`curl -G URL -d @${path}`)).toMatchObject({ problems: [{ message: 'is not UTF-8 text', line: 1 }] });
});

it.each<[string, object]>([
  ['curl URL', { behavior: { redirects: 0, expect: [[200, 299]] } }],
  ['curl -L --max-redirs 3 --retry 2 -m 2.5 --http2 URL', { behavior: { redirects: 3, retries: 2, timeout: 2500, http2: true } }],
  ['curl URLlive.m3u8', { type: 'http' }],
  ['curl ws://127.0.0.1/ -H Upgrade:websocket -H Origin:a', { type: 'websocket', behavior: { headers: { Origin: 'a' } } }],
  ['URL --iterations 1k', { behavior: { iterations: 1000 } }],
  ['URL -i 3', { load: { segments: [{ toLevel: 3 }] } }],
  ['URL -i 3 --users 10', { load: { segments: [{ toLevel: 3 }] } }],
])('reads %s', async (line, group) => {
  expect(await read(line)).toMatchObject({ value: { scenario: { groups: [group] } } });
});

it.each([
  [7, 2],
  [1000, 300],
  [100, 7],
  [7, 100],
  [333, 300],
  [1001, 5000],
  [1, 0.3],
  [29, 9999],
  [12_345, 1234.5],
])('plans exactly %i arrivals at the rate %f', async (count, rate) => {
  const result = await read(`URL --iterations ${count} --rate ${rate}`);
  expect(result.ok && makePlan(result.value.scenario).endpointCount).toBe(count);
});

it('leaves the stages of a k6 script alone, although its target is a URL', () => {
  const flags = command()
    .exitOverride()
    .action(() => {})
    .parse(wordsOf('test.js --target URL -s 5s:1 -n 20 -c a.json'), { from: 'user' });
  expect(flags.opts()).toMatchObject({ nodes: 20, k6Flags: ['--stage=5s:1', '--config=a.json'] });
});

it('masks the password of a URL without a scheme', () => {
  const words = wordsOf('curl ann:MARKER1@shop.test/a -x bob:MARKER2@proxy.test');
  expect(maskArguments(words, { values: [], variables: [] }).join(' ')).toMatch(/^curl [\w.:]+@shop.test\/a -x [\w.:]+@proxy.test$/);
  expect(maskArguments(words, { values: [], variables: [] }).join(' ')).not.toContain('MARKER');
});

it('keeps a token in the query out of a new scenario', () => {
  const text = addressStarter(`${URL}?token=MARKER1&page=2`);
  expect(text).toContain("url: '/?token=${vars.token}&page=2'");
});

it('masks the credentials in the options of curl', () => {
  const words = (secret: string) =>
    wordsOf(
      `curl URL -u ann:${secret} -sU${secret}: -b a=${secret} --oauth2-bearer=${secret} --cert c.pem:${secret} -d password=${secret}`,
    );
  expect(maskArguments(words('MARKER1'), { values: [], variables: [] }).join(' ')).not.toContain('MARKER');
  expect(maskArguments(wordsOf('URL -u 5 -d 30s'), { values: ['30s'], variables: [] })).toEqual(wordsOf('URL -u 5 -d 30s'));
});

it('repeats a curl command with its meaning', () => {
  const record = { verb: 'run', nodes: 2, scenario: URL, words: wordsOf('--json curl URL --json {} -e from --users 5 --quiet') } as never;
  expect(rerunArgs(record)).toEqual(wordsOf('run -n 2 curl URL --json {} -e from --users 5'));
  expect(argsBeyondForm(record)).toEqual(wordsOf('curl URL --json {} -e from'));
});
