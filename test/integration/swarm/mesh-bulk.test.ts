// Regression test: the mesh must keep working after a large transfer. Growing the WebAssembly memory must not
// invalidate the buffers of the swarm key cipher.

import { expect, it } from 'vitest';
import { startMesh } from '../../support/swarm/mesh-helpers.ts';

it('the mesh keeps working after sending a large response', async () => {
  const large = new Uint8Array(40 * 1024 * 1024).fill(7);
  const other = await startMesh({ request: (_from, protocol, bytes) => Promise.resolve(protocol === 'blob' ? large : bytes) });
  const one = await startMesh();
  one.mesh.learn(other.mesh.self, other.mesh.addresses());
  expect(await one.mesh.request(other.mesh.self, 'blob', new Uint8Array(1))).toMatchObject({ ok: true, value: { length: large.length } });
  for (let round = 0; round < 300; round++) {
    const responses = await Promise.all([1, 2, 3, 4].map((byte) => one.mesh.request(other.mesh.self, 'control', Uint8Array.of(byte))));
    expect(responses.map((response) => response.ok)).toEqual([true, true, true, true]);
  }
});
