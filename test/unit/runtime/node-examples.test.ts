// Tests how examples travel through a simulated swarm, and how they are stored and read.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { examplesOf } from '../../../node/app/report/stored-run.ts';
import { createExampleSwarm, failedExample, ONE_WAY_MS } from '../../../tools/sim/runtime/example-swarm.ts';

const NODES = 40;
let folder: string;
let swarm: ReturnType<typeof createExampleSwarm>;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-examples-'));
  swarm = createExampleSwarm(NODES, folder);
});
afterEach(async () => {
  await swarm.close();
  rmSync(folder, { recursive: true });
});

const idsOn = (name: string): string[] => swarm.node(name).examples.map(({ id }) => id);
const failOn = (name: string, ...times: number[]): void =>
  swarm.node(name).fromWorker(times.map((atMs) => failedExample(`e${atMs}`, 'timeout', { atMs })));
const encode = (message: unknown): Uint8Array => zstdCompressSync(JSON.stringify(message));

test('nodes that fail at once send only what the coordinator keeps, and then fall silent', async () => {
  swarm.chain.phase = 'draining';
  for (const [index, name] of swarm.names.slice(3).entries()) failOn(name, index);
  await swarm.clock.advance(3 * ONE_WAY_MS);
  expect(idsOn('n0')).toEqual(['e0', 'e1', 'e2']);
  expect(swarm.toCoordinator.requests).toBeLessThan(NODES + 5);
  await swarm.clock.advance(5000);
  const { requests } = swarm.toCoordinator;
  await swarm.clock.advance(30_000);
  expect([swarm.toCoordinator.requests, swarm.problems]).toEqual([requests, []]);
});

test('an example survives the loss of its node and of the coordinator', async () => {
  failOn('n5', 1);
  await swarm.clock.advance(2000);
  swarm.chain.down.add('n5').add('n0');
  failOn('n6', 2);
  await swarm.clock.advance(2000);
  Object.assign(swarm.coordinator, { node: 'n1', term: 2 });
  await swarm.clock.advance(2000);
  await swarm.writeReport();
  await swarm.close();
  expect(examplesOf(join(folder, 'n1'))).toMatchObject({ examples: [{ node: 'n5', region: 'west' }, { node: 'n6' }], flaw: null });
  expect(readdirSync(join(folder, 'n1'))).toEqual(['examples.json']);
});

test('the places of a node that is lost after its offer go to another', async () => {
  swarm.chain.phase = 'draining';
  failOn('n5', 1, 2, 3);
  failOn('n6', 4);
  await swarm.clock.advance(ONE_WAY_MS);
  swarm.chain.down.add('n5');
  await swarm.clock.advance(12_000);
  expect(idsOn('n0')).toEqual(['e4']);
});

test('the report includes an example that was not even offered yet', async () => {
  failOn('n39', 1);
  expect(await swarm.writeReport()).toMatchObject([{ cause: 'timeout', exampleId: 'e1', identifier: { value: 'request-e1' } }]);
});

test('the report of a large swarm waits only until every node has responded', async () => {
  swarm = createExampleSwarm(100, folder);
  failOn('n99', 1);
  const named = swarm.node('n0').writeFinal();
  await swarm.clock.advance(10 * ONE_WAY_MS);
  expect(await named).toHaveLength(1);
});

test.each(['n0', 'n5'])('the report waits for a worker of %s that is still masking', async (name) => {
  swarm.node(name).setPending(0, true);
  const named = swarm.node('n0').writeFinal();
  await swarm.clock.advance(1000);
  failOn(name, 1);
  swarm.node(name).setPending(0, false);
  await swarm.clock.advance(6 * ONE_WAY_MS);
  expect(await named).toHaveLength(1);
});

test('a node that leaves sends the last examples of its workers', async () => {
  swarm.node('n5').setPending(0, true);
  const closed = swarm.node('n5').close();
  await swarm.clock.advance(400);
  failOn('n5', 1);
  swarm.node('n5').setPending(0, false);
  await Promise.all([closed, swarm.clock.advance(6 * ONE_WAY_MS)]);
  expect(idsOn('n0')).toEqual(['e1']);
});

test('the report does not wait long for a node that hangs', async () => {
  swarm.node('n5').respond = () => new Promise(() => {});
  expect(await swarm.writeReport()).toEqual([]);
});

test('a voter that restarts has its examples again', async () => {
  failOn('n5', 1);
  await swarm.clock.advance(2000);
  await swarm.close();
  swarm.start('n2').restore();
  expect(idsOn('n2')).toEqual(['e1']);
});

test('a file that cannot be written is only logged', async () => {
  mkdirSync(join(folder, 'n0', 'examples.json'));
  failOn('n0', 1);
  expect(await swarm.writeReport()).toHaveLength(1);
  expect(swarm.problems).toEqual([expect.stringContaining('EISDIR')]);
});

test.each([
  { id: '../a' },
  { atMs: 1e300 },
  { reason: null },
  { events: [{ kind: 'message', atMs: 0 }] },
  { links: [{ name: 'Logs', url: 'javascript:void 0' }] },
  { picture: { atMs: 0, mediaType: 'text/html', base64: '' } },
])('an example with %j is dropped on receipt and on reading', async (damage) => {
  const examples = [{ ...failedExample('bad', 'timeout'), ...damage }, failedExample('good', 'timeout')];
  await swarm.node('n0').respond('n5', encode({ examples }));
  expect([idsOn('n0'), swarm.problems]).toEqual([['good'], ['examplesInvalid']]);
  writeFileSync(join(folder, 'examples.json'), JSON.stringify({ examplesVersion: 1, examples }));
  expect(examplesOf(folder)).toEqual({ examples: [examples[1]], flaw: expect.stringContaining('only 1 of its 2') });
});

test('a malformed or oversized request, and one from outside the roster, are refused', async () => {
  for (const bytes of [new Uint8Array(3), encode(null), encode({ offered: 1 }), encode({ examples: ['x'.repeat(1e6)] })])
    await expect(swarm.node('n0').respond('n5', bytes)).rejects.toThrow('not a message');
  await expect(swarm.node('n0').respond('stranger', encode({}))).rejects.toThrow('cannot have examples');
});
