// Tests that `reap` reaches a node that it cannot dial, by the path that the launcher had.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Cloud, Instance } from '../../../bootstrap/cloud.ts';
import type { FleetComponents } from '../../../bootstrap/fleet-record.ts';
import { makeIdentity, saveIdentity } from '../../../node/adapters/identity.ts';
import type { MeshInit } from '../../../node/adapters/mesh/types.ts';
import { createMesh } from '../../../node/adapters/mesh.ts';
import { createReapCollector } from '../../../node/app/launch/abandoned-report.ts';
import { sleep } from '../../../node/app/launch/clouds.ts';
import { reachSwarm } from '../../../node/app/launch/reach-swarm.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { memoryCloud } from '../../support/clouds/memory.ts';
import { rememberSwarm } from '../../support/clouds/remembered-swarm.ts';
import { unwrap } from '../../support/unwrap.ts';

const [launcher, voter] = [makeIdentity(), makeIdentity()];
const POD = { id: 'pod', state: 'running', privateAddress: '127.0.0.1' } as Instance;
const loopback = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;

async function startVoter(seed: string, voterInit: Pick<MeshInit, 'listen' | 'seeds'>) {
  const runFolder = mkdtempSync(join(tmpdir(), 'quilt-reach-'));
  onTestFinished(() => rmSync(runFolder, { recursive: true }));
  mkdirSync(join(runFolder, 'nodes', 'seed'), { recursive: true });
  unwrap(saveIdentity(join(runFolder, 'nodes', 'seed', 'node.key'), launcher));
  const { swarm, list } = rememberSwarm(runFolder, [voter.nodeId], { seeds: [seed] });
  const ignore = (): void => {};
  let requests = 0;
  const request = async (): Promise<Uint8Array> => {
    requests += 1;
    return Buffer.from(JSON.stringify(ok(list)));
  };
  const handlers = { gossip: ignore, message: ignore, peerUp: ignore, peerDown: ignore, request };
  const mesh = unwrap(await createMesh({ ...swarm, ...voterInit, privateKey: voter.seed, handlers }));
  onTestFinished(() => mesh.stop());
  return { runFolder, requests: () => requests };
}

function fleetOf(name: string, tunnel?: Cloud['tunnel']): FleetComponents {
  const cloud = { ...memoryCloud({ capacity: 0 }), list: async () => ok([POD]), tunnel };
  return { clouds: new Map([[name, cloud]]), journal: { write() {}, remove() {} }, sleep, wallNowMs: () => 0 };
}

async function reach(seed: string, voterInit: Pick<MeshInit, 'listen' | 'seeds'>, tunnel?: Cloud['tunnel']) {
  const { runFolder } = await startVoter(seed, voterInit);
  const reached = await reachSwarm({
    fleet: fleetOf('x', tunnel),
    record: { runId: 'r1', expiresWallMs: 1, places: [{ cloud: 'x', region: 'y' }] },
    runFolder,
  });
  if (reached.ok) await reached.value.close();
  return reached.ok ? 'reached' : reached.problems[0]?.message;
}

it('lets a private instance connect to the address of its seed', { timeout: 60_000 }, async () => {
  const seed = `${loopback(await freePort())}/p2p/${launcher.nodeId}`;
  expect(await reach(seed, { listen: [], seeds: [seed] })).toBe('reached');
});

it("dials a pod through the provider's tunnel, or says why there is none", { timeout: 60_000 }, async () => {
  const [podPort, port] = [await freePort(), await freePort()];
  const seed = `${loopback(podPort)}/p2p/${voter.nodeId}`;
  const tunnel: Cloud['tunnel'] = async (_pod, wanted) => ok(wanted === podPort ? { port, lastError: () => null } : null);
  expect(await reach(seed, { listen: [loopback(port)], seeds: [] }, tunnel)).toBe('reached');
  expect(await reach(seed, { listen: [], seeds: [] }, async () => fail({ code: 'QUILT_CLOUD_BROKE', message: 'no pod' }))).toBe('no pod');
});

it('uses the tunnel of a provider that responds after another, whose instances stay until then', { timeout: 60_000 }, async () => {
  const [podPort, port] = [await freePort(), await freePort()];
  const { runFolder, requests } = await startVoter(`${loopback(podPort)}/p2p/${voter.nodeId}`, { listen: [loopback(port)], seeds: [] });
  const places = ['plain', 'pods'].map((cloud) => ({ cloud, region: 'y' }));
  const collection = createReapCollector('r1', { runId: 'r1', expiresWallMs: 1, places, runFolder });
  const pods = fleetOf('pods', async () => ok({ port, lastError: () => null }));
  // The second provider responds while the first one waits for it.
  const plain = { ...fleetOf('plain'), sleep: async () => void collection.collectorFor(pods).fromSwarm?.() };
  const released = collection.collectorFor(plain).fromSwarm?.().then(requests);
  await expect.poll(requests).toBeGreaterThan(0);
  await collection.finish();
  expect(await released).toBeGreaterThan(0);
});
