// Tests the embedded target as a process: its ready line, both ways to stop it, and invalid arguments. It runs directly
// on Node with type stripping, because a test runner accepts syntax that Node rejects.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';

const MAIN = fileURLToPath(new URL('../../../tools/target/main.ts', import.meta.url));

interface Ready {
  ready: boolean;
  url: string;
  wsUrl: string;
  sipPort: number;
}

/** Polls for a condition that is certain to occur. The timeout allows for a busy machine and is reached only on failure. */
const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 10_000, interval: 5 });

const children: ChildProcessWithoutNullStreams[] = [];

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

function launch(...flags: string[]) {
  const child = spawn(process.execPath, [MAIN, '--port', '0', ...flags]);
  children.push(child);
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  const exited = once(child, 'close').then(([code, signal]) => ({ code, signal, stderr }));
  const ready = (): Promise<Ready> =>
    new Promise((resolve, reject) => {
      let stdout = '';
      child.stdout.on('data', (chunk) => {
        stdout += chunk;
        if (stdout.endsWith('\n')) resolve(JSON.parse(stdout));
      });
      void exited.then((end) => reject(new Error(`exited before it was ready: ${JSON.stringify(end)}`)));
    });
  return { child, exited, ready };
}

async function activeRequests(url: string): Promise<number> {
  const stats = (await (await fetch(`${url}/api/stats`)).json()) as { requests: { active: number } };
  return stats.requests.active;
}

async function enterRoom(url: string): Promise<WebSocket> {
  const post = async (path: string, body: object) => {
    const headers = { 'content-type': 'application/json', connection: 'close' };
    return (await (await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body) })).json()) as Record<string, string>;
  };
  const meeting = await post('/api/meetings', { title: 'x' });
  const participant = await post(`/api/meetings/${meeting.id}/participants`, { name: 'y', passcode: meeting.passcode });
  const socket = new WebSocket(participant.roomUrl!);
  await once(socket, 'open');
  return socket;
}

test('SIGTERM: closes the room gracefully, completes in-flight requests, and exits with 0', async () => {
  const { child, exited, ready } = launch('--service-time-ms', '60', '--exit-on-stdin-close', '--max-drain-ms', '20000');
  const { url, wsUrl, sipPort, ready: isReady } = await ready();
  expect(sipPort).toBeGreaterThan(0);
  expect({ isReady, wsUrl }).toEqual({ isReady: true, wsUrl: url.replace('http', 'ws') });
  const socket = await enterRoom(url);
  const closed = once(socket, 'close');
  const inFlight = fetch(`${url}/api/meetings`);
  await eventually(() => activeRequests(url)).toBe(1);
  child.kill('SIGTERM');
  expect((await inFlight).status).toBe(200);
  expect((await closed)[0]).toBe(1001);
  expect(await exited).toEqual({ code: 0, signal: null, stderr: '' });
});

test('SIGTERM: a hung request does not block the exit', async () => {
  const { child, exited, ready } = launch('--hang-rate', '1');
  const { url } = await ready();
  const hung = fetch(`${url}/api/meetings`).catch((error: Error) => error);
  await eventually(() => activeRequests(url)).toBe(1);
  child.kill('SIGTERM');
  expect(await exited).toMatchObject({ code: 0 });
  expect(await hung).toBeInstanceOf(Error);
});

test('with --exit-on-stdin-close, exits when stdin closes, and thus with its parent', async () => {
  const { child, exited, ready } = launch('--exit-on-stdin-close');
  await ready();
  child.stdin.end();
  expect(await exited).toMatchObject({ code: 0, stderr: '' });
});

test('without the flag, keeps running after stdin closes', async () => {
  const { child, exited, ready } = launch();
  const { url } = await ready();
  child.stdin.end();
  await once(child.stdin, 'close');
  expect((await fetch(`${url}/health`)).status).toBe(200);
  child.kill('SIGINT');
  expect(await exited).toMatchObject({ code: 0 });
});

test('invalid values: exits with 104 and lists all of them', async () => {
  const { code, stderr } = await launch('--error-rate', 'much', '--seed=-1', '--heartbeat-ms', '').exited;
  expect(code).toBe(104);
  for (const word of ['errorRate', 'seed', 'heartbeatMs', '3 problems']) expect(stderr).toContain(word);
});

test('an unknown flag: exits with 104 and suggests the closest one', async () => {
  const { code, stderr } = await launch('--error-rat', '1').exited;
  expect(code).toBe(104);
  expect(stderr).toContain('--error-rate');
});

test('a port in use: exits with 104 and reports it', async () => {
  const blocker = createServer().listen(0, '127.0.0.1');
  await once(blocker, 'listening');
  const { port } = blocker.address() as { port: number };
  const { code, stderr } = await launch('--port', String(port)).exited;
  blocker.close();
  expect(code).toBe(104);
  expect(stderr).toMatch(/^cannot listen on 127\.0\.0\.1: .*EADDRINUSE/);
});
