// Runs the CLI with the request flags against a server that records what it receives.

import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { selfSigned } from '../../tools/self-signed.ts';
import { requestBody } from '../support/request-body.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const main = await builtProgram();
const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const LOAD = ['--rate', '20', '--for', '2s'];

async function setUp(reply = { status: 200, text: 'ok' }) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-url-'));
  const received: (Pick<IncomingMessage, 'method' | 'headers' | 'socket'> & { body: Buffer })[] = [];
  const commandLines: string[] = [];
  let pid: number | undefined;
  const server = createServer(selfSigned(), async (request, response) => {
    const { method, headers, socket, url } = request;
    if (pid !== undefined) commandLines.push(readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
    received.push({ method, headers, socket, body: await requestBody(request) });
    if (url !== '/hang') response.writeHead(reply.status, { 'content-type': 'text/plain' }).end(reply.text);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  const quilt = (...args: string[]): Promise<{ code: number; output: string }> =>
    new Promise((resolve) => {
      pid = execFile(process.execPath, [main, ...args], { cwd: folder }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
      ).pid;
    });
  async function quiltInProcess(...args: string[]): ReturnType<typeof quilt> {
    const { status, stdout, stderr } = await runInProcess(args, { cwd: folder });
    return { code: status, output: stdout + stderr };
  }
  const bodyPath = join(folder, 'bytes.bin');
  writeFileSync(bodyPath, ALL_BYTES);
  const connectionCount = (): number => new Set(received.map(({ socket }) => socket)).size;
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { folder, url, bodyPath, received, commandLines, connectionCount, quilt, quiltInProcess };
}

it('sends text as it was written', async () => {
  const { url, received, quilt } = await setUp();
  const text = '@${vars.a} $${b} ${ \'c\' "d" \\n # e: $&';
  const body = `\u2013a ${text}\r\n\t\u00e9\u00a0\u200b\u2028\u201c\u007f\u{1f600} `;
  const headers = ['-H', `X-Note: ${text}`, '-H', `X-Token: ${text}`, '-H', 'X-Empty;'];
  expect(await quilt(url, '--once', '-k', ...headers, '--data-raw', body)).toMatchObject({ code: 0 });
  const expected = { 'x-note': text, 'x-token': text, 'x-empty': '', 'content-type': 'application/x-www-form-urlencoded' };
  expect(received).toMatchObject([{ method: 'POST', headers: expected, body: Buffer.from(body) }]);
});

it('verifies the certificate by default', async () => {
  const { url, received, quiltInProcess } = await setUp();
  expect(await quiltInProcess('run', url, '--once')).toMatchObject({ code: 99 });
  expect(received).toEqual([]);
});

it.each(['https', 'wss'])('gives up on %s after the timeout', async (scheme) => {
  const { url, quiltInProcess } = await setUp();
  const result = await quiltInProcess('run', `${url.replace('https', scheme)}/hang`, '--once', '-k', '-m', '0.3');
  expect(result).toMatchObject({ code: 99, output: expect.stringMatching(/timeout.* \d{3,4} ?ms/) });
});

it.each([
  ['wss', '/room'],
  ['https', '/live.m3u8'],
  ['wheps', '/live'],
])('sends headers to %s://host%s, and does not print their credentials', async (scheme, path) => {
  const { url, received, quiltInProcess } = await setUp({ status: 403, text: 'MARKER-1 has expired' });
  const { output } = await quiltInProcess(
    'run',
    url.replace('https', scheme) + path,
    '--once',
    '-kH',
    'Authorization: Token MARKER-1',
    '--timeout',
    '9s',
  );
  expect(received[0]?.headers.authorization).toBe('Token MARKER-1');
  expect(output).not.toContain('MARKER');
});

it('sends a file byte for byte over reused connections', async () => {
  const { url, bodyPath, received, connectionCount, quilt } = await setUp();
  // Each arrival during a stall needs its own connection, so the arrivals are far apart.
  const sparseLoad = ['--rate', '4', '--for', '10s'];
  const { output } = await quilt(url, ...sparseLoad, '-k', '-X', 'PUT', '--data-binary', `@${bodyPath}`, '--reuse-connections');
  for (const { method, body } of received) expect([method, body]).toEqual(['PUT', ALL_BYTES]);
  expect(connectionCount()).toBeLessThan(received.length / 2);
  expect(output).not.toContain('new connection');
});

it('opens a connection for each arrival, and names the flag that avoids it', async () => {
  const { url, received, connectionCount, quilt } = await setUp();
  const { output } = await quilt(url, ...LOAD, '-k');
  expect(connectionCount()).toBe(received.length);
  expect(output).toMatch(/each request opened a new connection.*--reuse-connections/s);
});

it('keeps credentials out of all results, even if the target repeats them', async () => {
  const login = btoa('ann:MARKER-1');
  const reply = { status: 403, text: `wrong ${login} MARKER-1 MARKER-2 MARKER-3 MARKER-4 MARKER-5` };
  const { folder, url, received, commandLines, quilt } = await setUp(reply);
  const headers = ['-H', `Authorization: Basic ${login}`, '-HCookie: a=MARKER-2; b=MARKER-3', '--header=X-Api-Key:MARKER-4'];
  const outputs = [await quilt(url, ...LOAD, '-k', ...headers, '--data-raw', '{"password":"MARKER-5"}')];
  outputs.push(await quilt('report'), await quilt('examples'));
  expect(received[0]?.headers).toMatchObject({
    authorization: `Basic ${login}`,
    cookie: 'a=MARKER-2; b=MARKER-3',
    'x-api-key': 'MARKER-4',
  });
  expect(String(received[0]?.body)).toBe('{"password":"MARKER-5"}');
  const secret = new RegExp(`MARKER|${login}`);
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  expect(paths.filter((path) => secret.test(readFileSync(path, 'latin1')))).toEqual([]);
  expect(JSON.stringify([outputs, commandLines])).not.toMatch(secret);
  expect(readFileSync(join(folder, 'runs/latest/report.html'), 'utf8')).toMatch(/-k -H \S+Authorization: \.\.\./);
});

it('creates a scenario that sends the same request', async () => {
  const { folder, url, received, quiltInProcess } = await setUp();
  await quiltInProcess('new', url, 'api.yaml', '-k', '-H', 'Authorization: Bearer MARKER-1', '--data-binary', '@bytes.bin');
  expect(readFileSync(join(folder, 'api.yaml'), 'utf8')).not.toContain('MARKER');
  await quiltInProcess('run', 'api.yaml', '--env-file', 'api.secrets.env', '--once');
  expect(received).toMatchObject([{ method: 'POST', headers: { authorization: 'Bearer MARKER-1' }, body: ALL_BYTES }]);
});

it('refuses a malformed header and a missing body file together, before anything starts', async () => {
  const { folder, url, received, quiltInProcess } = await setUp();
  const result = await quiltInProcess('run', url, ...LOAD, '-k', '-H', 'Accept', '--data-binary', '@missing.json');
  expect(result).toMatchObject({ code: 104, output: expect.stringMatching(/has no colon.*missing\.json does not exist/s) });
  expect([received, readdirSync(folder)]).toEqual([[], ['bytes.bin']]);
});

it.each([
  [['-H', 'Authorization:', 'Bearer', 'MARKER-1'], 'Put quotes around a value'],
  [['--headers=X-Api-Key:MARKER-1'], "unknown option '--headers'"],
])('does not repeat a credential in the usage error of %j', async (flags, expected) => {
  const { url, quilt } = await setUp();
  const { code, output } = await quilt(url, ...flags);
  expect([code, output]).toEqual([104, expect.stringContaining(expected)]);
  expect(output).not.toContain('MARKER');
});
