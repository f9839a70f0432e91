// The request flags are read as curl reads them, and are refused where they would have no effect.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { requestCountAdvice } from '../../../../node/app/options/request-count.ts';
import { addRequestFlags, givenRequestFlags, type RequestFlags } from '../../../../node/app/options/request-flags.ts';
import { maskArguments } from '../../../../node/app/options/secret-arguments.ts';
import { readRequest } from '../../../../node/app/plan/read-request.ts';
import { readScenarioFile } from '../../../../node/app/plan/read-scenario.ts';

const ADDRESS = 'http://127.0.0.1/';
const flagsOf = (...words: string[]): RequestFlags => addRequestFlags(new Command()).parse(words, { from: 'user' }).opts();

function fileWith(text: string): string {
  const path = join(mkdtempSync(join(tmpdir(), 'quilt-request-')), 'input');
  writeFileSync(path, text);
  return `@${path}`;
}

it.each([
  ['Authorization Bearer MARKER', 'has no colon'],
  ['Bearer MARKER: a', 'has no valid header name'],
  [': MARKER', 'has no valid header name'],
  ['A: MARKER\r\nB: c', 'contains a line break'],
  ['User-Agent:', 'would remove user-agent'],
])('refuses the header %j without quoting it', async (header, reason) => {
  const result = JSON.stringify(await readRequest(ADDRESS, flagsOf('-H', 'A: b', '-H', header)));
  expect(result).toContain(`--header number 2 ${reason}`);
  expect(result).not.toContain('MARKER');
});

it.each<[string, string[], object]>([
  ['http://127.0.0.1/cam/whep', [], { behavior: { whep: { url: 'http://127.0.0.1/cam/whep' } } }],
  ['https://127.0.0.1/v1/whip/?stream=a', ['-k'], { behavior: { whip: { url: 'https://127.0.0.1/v1/whip/?stream=a' } } }],
  ['http://127.0.0.1/cam/whep', ['-X', 'OPTIONS'], { type: 'http' }],
  ['http://127.0.0.1/cam/whip', ['--data-raw', 'v=0'], { type: 'http' }],
  ['http://127.0.0.1/cam/whep', ['--think', '0'], { type: 'http' }],
  ['http://127.0.0.1/cam/whep', ['--reuse-connections'], { type: 'http' }],
  ['http://127.0.0.1/whip/healthcheck', [], { type: 'http' }],
  ['http://127.0.0.1/login?next=/whep', [], { type: 'http' }],
  ['ws://127.0.0.1/whep', [], { type: 'websocket' }],
])('chooses the protocol of %s %j', async (address, words, group) => {
  expect(await readScenarioFile(address, flagsOf(...words))).toMatchObject({ value: { scenario: { groups: [group] } } });
});

it('takes --only with a WHEP URL, unless that is loaded over plain HTTP', async () => {
  const read = (...words: string[]) => readScenarioFile('http://127.0.0.1/cam/whep', flagsOf(...words), null, { only: 'video' });
  expect([(await read()).ok, (await read('-X', 'GET')).ok]).toEqual([true, false]);
});

it.each([
  ['ws://127.0.0.1/', ['-X', 'PUT'], '--method does not apply to a WebSocket URL'],
  ['http://127.0.0.1/a.m3u8', ['--data-raw', 'a'], '--data-raw does not apply to an HLS URL'],
  ['whep://127.0.0.1/', ['--reuse-connections'], '--reuse-connections does not apply to a WHIP or WHEP URL'],
  ['sip:a@127.0.0.1', ['-H', 'A: b'], '--header does not apply to a SIP or H.323 address'],
  ['ws://127.0.0.1/', ['--think', '0'], '--think does not apply to a WebSocket URL'],
  ['test.yaml', ['--think', '0'], '--think applies only to a URL'],
  ['test.yaml', ['-k'], '--insecure applies only to a URL'],
])('refuses %s with %j', async (path, words, message) => {
  expect(await readScenarioFile(path, flagsOf(...words))).toMatchObject({ problems: [{ message }] });
});

it('joins repeated headers and body parts, from flags and files', async () => {
  const headerFile = fileWith('a: 2\r\n\r\nCookie: b=1\r\nCookie: c=2\r\nExpect:\r\nContent-Type: text/plain\r\n');
  const flags = flagsOf('-H', 'A: 1', '-H', headerFile, '--data-raw', 'x=1', '--data-binary', fileWith('y=2\n'));
  const headers = new Map(Object.entries({ A: '1, 2', Cookie: 'b=1; c=2', 'Content-Type': 'text/plain' }));
  const files = new Map([['request.body', Buffer.from('x=1&y=2\n')]]);
  expect(await readRequest(ADDRESS, flags)).toMatchObject({ value: { headers, requestKeys: { method: 'POST' }, files } });
});

it('lets a user who leaves wait for the whole timeout', async () => {
  const read = await readScenarioFile(ADDRESS, flagsOf('--timeout', '1m'), null, { rate: 1 });
  expect(read.ok && read.value.scenario.groups[0]?.gracefulStopMs).toBeGreaterThan(60_000);
});

it.each([
  [[], 1000],
  [['--think', '0'], 0],
  [['--think', '250ms'], 250],
])('pauses with the flags %j for %i ms', async (words, thinkMs) => {
  const read = await readScenarioFile(ADDRESS, flagsOf(...words));
  expect(read.ok && read.value.scenario.groups[0]?.pacing).toEqual({ thinkMs });
});

it('refuses a pause for arrivals', async () => {
  const message = expect.stringContaining('--think does not apply with --rate');
  expect(await readScenarioFile(ADDRESS, flagsOf('--think', '1s'), null, { rate: 1 })).toMatchObject({ problems: [{ message }] });
});

it.each([
  ['run -n 100', 2, 'refused'],
  ['run -n100', 2, 'refused'],
  ['run -n 1000', 512, 'refused'],
  ['run -n 100 --users 50', 2, 'refused'],
  ['run -n 100 --rate 50', 2, 'refused'],
  ['run -n 500 --users 500', 2, 'refused'],
  ['run -n 64 --users 6400', 8, 'noted'],
  ['run -n 64 --rate 6400', 8, 'noted'],
  ['run -n 20 -c 5', 2, 'refused'],
  ['run -n 100', 64, 'noted'],
  ['run -n 48', 1, 'noted'],
  ['run -n 48 --users 48', 1, 'accepted'],
  ['run -n 20 --rate 5000', 64, 'accepted'],
  ['run -n 4', 2, 'accepted'],
  ['run --nodes 100', 2, 'accepted'],
  ['run --nodes=100', 2, 'accepted'],
  ['plan -n 1000', 2, 'noted'],
  ['plan -n 1000 --users=1000000', 2, 'accepted'],
  ['size -n 1000', 2, 'refused'],
])('%s on %i cores is %s', (line, cores, outcome) => {
  const [name = '', ...words] = line.split(' ');
  const advice = requestCountAdvice(name, words, cores);
  expect(advice === undefined ? 'accepted' : advice.isRefused ? 'refused' : 'noted').toBe(outcome);
});

it('prefers a header flag to a variable of the same name', async () => {
  const envFile = [fileWith('HEADER_X_TOKEN=stale').slice(1)];
  const read = await readScenarioFile(ADDRESS, { ...flagsOf('-H', 'X-Token: fresh'), envFile });
  expect(read.ok && read.value.scenario.groups[0]?.behavior).toMatchObject({ headers: { 'X-Token': 'fresh' } });
});

it('records flags that repeat the request', () => {
  const flags = flagsOf('-kH', 'A: b', '--request', 'put', '-m', '1.25', '--data-raw', '@a', '--reuse-connections', '--think', '0');
  expect(flags).toMatchObject({ method: 'PUT', timeout: 1250 });
  expect(flagsOf(...givenRequestFlags(flags).flat())).toEqual(flags);
});

it('masks even short credentials in every spelling of the header flag', () => {
  const words = (secret: string): string[] => [
    ...['-kH', `X-Token: ${secret}`, `-HCookie: a=${secret}`, `--header=Authorization: Token ${secret}`],
    ...['--header', 'Accept: text/html', '-H', '@headers.txt'],
  ];
  expect(maskArguments(words('x'), { values: [], variables: [] })).toEqual(words('...'));
});
