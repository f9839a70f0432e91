// Sends each command with curl, as a URL run and as an import, and compares what the server receives.

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { runInProcess } from '../../support/run-command.ts';

const curl = needs('curl');
const COPIED = readFileSync(join(import.meta.dirname, '../../golden/copied-from-chromium.txt'), 'utf8');
const copiedCommands = COPIED.trimEnd().split('\n\n').slice(1);

const received: { method?: string; url?: string; headers: string[]; body: string }[] = [];
const server = createServer(async (request, response) => {
  const { method, url, rawHeaders } = request;
  const headers = rawHeaders.flatMap((name, index) => (index % 2 === 0 ? `${name}: ${rawHeaders[index + 1]}` : []));
  received.push({ method, url, headers, body: (await buffer(request)).toString('latin1') });
  const body = method === 'POST' ? '{}' : '';
  response.writeHead(request.headers['if-none-match'] === undefined ? 200 : 304, { 'content-length': body.length }).end(body);
});
await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;

const cwd = mkdtempSync(join(tmpdir(), 'quilt-curl-'));
writeFileSync(join(cwd, 'lines.txt'), 'a=1\r\nb c\n');
writeFileSync(join(cwd, 'photo.png'), Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)));
writeFileSync(join(cwd, 'order.json'), '{"id": 7}\n');
afterAll(() => {
  server.close().closeAllConnections();
  rmSync(cwd, { recursive: true });
});

const bash = async (script: string): Promise<string> =>
  (await promisify(execFile)('bash', ['-c', script], { cwd, env: { PATH: process.env.PATH, LC_ALL: 'C.UTF-8' } })).stdout;

/** Returns the arguments as the shell passes them. */
const wordsOf = async (command: string): Promise<string[]> =>
  (await bash(`curl() { printf '%s\\0' "$@"; }; ${command}`)).split('\0').slice(0, -1);

/** Returns the only request since the last call. Only the headers that the command spells out must keep their spelling. */
function takeRequest(command: string) {
  const [request, ...others] = received.splice(0);
  expect(others).toEqual([]);
  const boundary = /boundary=(-{24}\w+|----quilt-swarm-\w+)/.exec(request?.headers.join() ?? '')?.[1];
  const ownHeader = /^(user-agent: (curl\/|quilt-swarm)|connection: keep-alive|expect: |content-length: )/i;
  const isSpelled = (header: string): boolean => command.includes(header.replace(/:.*/s, '')) && !/^content-type/i.test(header);
  const headers = (request?.headers ?? [])
    .filter((header) => !ownHeader.test(header))
    .map((header) => (isSpelled(header) ? header : header.replace(/^[^:]+/, (name) => name.toLowerCase())));
  const comparable = JSON.stringify({ ...request, headers: headers.sort() });
  if (boundary === undefined) return JSON.parse(comparable);
  return JSON.parse(comparable.replaceAll(boundary, 'BOUNDARY').replace(/Content-(Type|Disposition)/g, (name) => name.toLowerCase()));
}

async function sentBy(command: string, args: string[]) {
  const { status, stdout, stderr } = await runInProcess(args, { cwd });
  expect({ status, stderr }).toMatchObject({ status: 0 });
  expect(stdout + stderr).not.toContain('MARKER');
  return takeRequest(command);
}

let importCount = 0;

async function sentByImport(command: string) {
  const file = `imported-${++importCount}.yaml`;
  writeFileSync(join(cwd, 'command.sh'), command);
  const { stderr } = await runInProcess(['new', '--from', 'command.sh', file], { cwd });
  expect(readFileSync(join(cwd, file), 'utf8') + stderr).not.toContain('MARKER');
  expect(stderr).toContain('next: ');
  const suggested = /^next: quilt-swarm ([^,]+),/m.exec(stderr)?.[1] ?? '';
  return sentBy(command, suggested.split(' '));
}

async function sentByCurl(command: string) {
  await bash(command);
  return takeRequest(command);
}

describe.skipIf(curl.isMissing)(curl.title('the server receives what curl sends'), () => {
  it('has twenty commands from Chromium', () => expect(copiedCommands).toHaveLength(20));

  it.each(copiedCommands.map((command, index) => [index + 1, command] as const))('for request %i from Chromium', async (_, copied) => {
    const command = copied.replaceAll('127.0.0.1:18700', host);
    const expected = await sentByCurl(command);
    const words = await wordsOf(command);
    expect(await sentBy(command, ['run', 'curl', ...words, '--once'])).toEqual(expected);
    // Later versions of Chromium write --url.
    expect(await sentBy(command, ['run', '--url', ...words, '--once'])).toEqual(expected);
    expect(await sentByImport(command)).toEqual(expected);
  });

  it.each([
    'URL',
    '-sSLi --max-redirs 3 -o /dev/null -w "%{http_code}" URL/a -H Accept:',
    "-XPUT URL/a -d a=1 --data-raw @b --data-urlencode 'c=x y&z*~é' -d d=2",
    "-G URL/a?x=1 -d a=b --data-urlencode 'q=R&D 2' -d %24%7bvars.x%7d=1",
    `URL/a --json '{"a": 1,' --json '"password":"MARKER-1"}'`,
    "-u 'ann:MARKER:1' -A robot/1 -e 'http://h/from;auto' -r 5 URL/a",
    'http://ann:MARKER%401@HOST/a',
    '-u sk_MARKER_1: URL/a -b session=MARKER1',
    "--oauth2-bearer MARKER1 URL/a -A first -H 'User-Agent: second' -H 'Host: shop.test'",
    "-g 'URL/a?b[1-2]={c,d}'",
    '-I URL/a',
    "URL/a -H 'Content-Type: multipart/form-data' -F 'a=x;y' -F 'b= t '",
    "URL/a -H 'Content-Type: multipart/form-data; charset=utf-8' -F a=1",
    "URL/a -x 127.0.0.1:1 --noproxy '*' --http2-prior-knowledge --http1.1",
    "'URL/a?access_token=MARKER%2F1&b=c'",
    'URL/a --data-binary @photo.png',
    "URL/a -F title=Größe -F photo=@photo.png -F 'order=@order.json;filename=o.json' -F 'meta={};type=application/json' -F password=MARKER1",
  ])('for curl %s', async (line) => {
    const command = `curl ${line.replace('URL', 'http://HOST').replace('HOST', host)}`;
    const expected = await sentByCurl(command);
    expect(await sentBy(command, ['run', '--once', 'curl', ...(await wordsOf(command))])).toEqual(expected);
    expect(await sentByImport(command)).toEqual(expected);
  });

  it.each(['-d @lines.txt', '--data-urlencode text@lines.txt --data-binary @order.json', "-F 'text=<lines.txt'"])(
    'for the file in curl %s',
    async (line) => {
      const command = `curl ${host}/a ${line}`;
      const expected = await sentByCurl(command);
      expect(await sentBy(command, ['run', '--once', 'curl', ...(await wordsOf(command))])).toEqual(expected);
    },
  );
});
