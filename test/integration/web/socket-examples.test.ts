// Runs the examples for sockets and streams once against the test target.

import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

let harness: SwarmHarness;
let target: Target;
beforeAll(async () => {
  [harness, target] = await Promise.all([createSwarmHarness(), startTarget({})]);
}, SWARM_TIMEOUT_MS);
afterAll(() => Promise.all([harness.close(), target.stop()]));

async function traceOf(example: string, ...flags: string[]): Promise<string> {
  const result = await harness.run('run', fileURLToPath(new URL(`../../../scenarios/${example}`, import.meta.url)), '--once', ...flags);
  expect(result.code, result.out() + result.err()).toBe(0);
  return result.out();
}

test('board.yaml joins each channel, creates a card, and reads the stream', async () => {
  const trace = await traceOf('board.yaml', '-e', `host=${new URL(target.url).host}`);
  expect(trace.match(/check passed: joined/g)).toHaveLength(3);
  expect(trace).toContain('capture card = 1');
  expect(trace.match(/< event token/g)).toHaveLength(20);
});

test('chat.ts chats and sends its heartbeat between two requests', async () => {
  const trace = await traceOf('scripts/chat.ts', '--target', target.url);
  expect(trace).toMatch(/participants.*"type":"pong".*< WebSocket message {2}\{"type":"message".*check passed: counts the user/s);
});
