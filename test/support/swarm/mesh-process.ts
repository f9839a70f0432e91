// A process with one mesh, for tests that put each node into its own network namespace. Its arguments are the addresses
// of its seed. It obeys commands and sends its state over the IPC channel, and ends with that channel.

import { randomBytes } from 'node:crypto';
import { createMesh } from '../../../node/adapters/mesh.ts';

export interface MeshCommand {
  readonly peer: string;
  readonly addresses: readonly string[];
  readonly isRelay: boolean;
  readonly text: string;
}

export interface MeshState {
  self: string;
  addresses: readonly string[];
  refusedConnections: number;
  readonly links: Record<string, 'direct' | 'relayed' | 'closed'>;
  readonly unreachable: string[];
  readonly texts: string[];
}

const REPORT_MS = 50;

const state: MeshState = { self: '', addresses: [], refusedConnections: 0, links: {}, unreachable: [], texts: [] };
const created = await createMesh({
  privateKey: randomBytes(32),
  swarmKey: new Uint8Array(32),
  swarmId: 'test-swarm',
  listen: { preferredPort: 4001 },
  seeds: process.argv.slice(2),
  relay: true,
  limits: { responseMsMax: 400, sweepMs: 500 },
  handlers: {
    gossip: () => {},
    message: (_from, bytes) => state.texts.push(Buffer.from(bytes).toString()),
    request: () => Promise.reject(new Error('no requests are expected')),
    peerUp: (peer, isRelayed) => (state.links[peer] = isRelayed ? 'relayed' : 'direct'),
    peerDown: (peer) => (state.links[peer] = 'closed'),
    peerUnreachable: (peer) => state.unreachable.push(peer),
    addressesChanged: (addresses) => (state.addresses = addresses),
  },
});
if (!created.ok) throw new Error(JSON.stringify(created.problems));
const mesh = created.value;
process.on('disconnect', () => process.kill(process.pid));
process.on('message', ({ peer, addresses, isRelay, text }: MeshCommand) => {
  mesh.learn(peer, addresses, isRelay);
  void mesh.send(peer, Buffer.from(text));
});
setInterval(() => process.send?.({ ...state, self: mesh.self, refusedConnections: mesh.counters().refusedConnections }), REPORT_MS);
