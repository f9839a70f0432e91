// Real meshes on loopback for tests. Each mesh records the arguments of its handlers, and all are stopped after the test.

import { createHash, randomBytes } from 'node:crypto';
import { afterEach } from 'vitest';
import { createMesh, type Mesh, type MeshInit } from '../../../node/adapters/mesh.ts';

export interface RecordingMesh {
  readonly mesh: Mesh;
  readonly gossip: { from: string; topic: string; text: string }[];
  readonly messages: { from: string; bytes: Uint8Array }[];
  readonly ups: string[];
  /** The subset of `ups` with a direct connection. */
  readonly directUps: string[];
  readonly downs: string[];
  readonly unreachable: string[];
}

export const SWARM_ID = 'test-swarm';
export const SWARM_KEY = createHash('sha256').update('the swarm key of the tests').digest();
export const text = (value: string): Uint8Array => new TextEncoder().encode(value);
export const fromText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

const running = new Set<Mesh>();
afterEach(async () => {
  await Promise.all([...running].map((mesh) => mesh.stop()));
  running.clear();
});

export interface TestMeshInit extends Partial<Omit<MeshInit, 'handlers'>> {
  message?: MeshInit['handlers']['message'];
  request?: MeshInit['handlers']['request'];
}

/** Starts a mesh. By default it listens on a free loopback port. */
export async function startMesh(init: TestMeshInit = {}): Promise<RecordingMesh> {
  const recorded = { gossip: [], messages: [], ups: [], directUps: [], downs: [], unreachable: [] } as unknown as Omit<
    RecordingMesh,
    'mesh'
  >;
  const created = await createMesh({
    privateKey: randomBytes(32),
    swarmKey: SWARM_KEY,
    swarmId: SWARM_ID,
    listen: ['/ip4/127.0.0.1/tcp/0'],
    seeds: [],
    ...init,
    handlers: {
      gossip: (from, topic, bytes) => recorded.gossip.push({ from, topic, text: fromText(bytes) }),
      message: init.message ?? ((from, bytes) => recorded.messages.push({ from, bytes })),
      request: init.request ?? ((_from, _protocol, bytes) => Promise.resolve(bytes)),
      peerUp(peer, isRelayed) {
        recorded.ups.push(peer);
        if (!isRelayed) recorded.directUps.push(peer);
      },
      peerUnreachable: (peer) => recorded.unreachable.push(peer),
      peerDown: (peer) => recorded.downs.push(peer),
    },
  });
  if (!created.ok) throw new Error(created.problems.map((problem) => problem.code).join());
  running.add(created.value);
  return { mesh: created.value, ...recorded };
}

/** Stops a mesh before the end of the test. */
export async function stopMesh(recorded: RecordingMesh): Promise<void> {
  running.delete(recorded.mesh);
  await recorded.mesh.stop();
}
