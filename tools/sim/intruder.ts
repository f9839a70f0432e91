// Simulates an intruder that has the swarm key but is not in the roster. It gossips well-formed entries under its own
// identity that claim all shards, lead far-future terms, declare members down, seal the run, and issue commands without
// the operator's key. Nodes must ignore all of them (P7) and keep running.

import type { Entry, EntryBodies, EntryDraft, EntryKind, Gossip, OperatorCommand } from '../../node/core/messages.ts';
import { forgeCommand, seal } from './mock-crypto.ts';
import { isUp, type SimWorld } from './world.ts';

/** Each intrusion uses a new identity, because an author that forks its own log is a faulty node, which P2 excludes. */
const nextIntruderId = (world: SimWorld): string => `zz-intruder${world.counts.intruders}`;
/**
 * Far above any term or Lamport time that a run reaches. The highest Lamport time that the log accepts would exhaust
 * the swarm's own clocks.
 */
const FAR_TERM = 900_000;
const FAR_LAMPORT = Math.floor(Number.MAX_SAFE_INTEGER / 2);

type Draft = { [K in EntryKind]: { readonly kind: K; readonly body: EntryBodies[K] } }[EntryKind];

function forgeDrafts(world: SimWorld, name: string, writesHello: boolean): Draft[] {
  const targetId = world.nodes[0]!.id;
  const capabilities = world.nodes[0]!.spec.capabilities;
  const self = { node: name, voter: true, role: 'load' as const, capabilities };
  const claims = world.spec.plan.shards.map((shard) => ({ shard: shard.id, epoch: 9 }));
  const hello: Draft = {
    kind: 'hello',
    body: { incarnation: 1, voter: false, role: 'witness', capabilities, addresses: [], version: 'sim' },
  };
  const first: Draft[] = writesHello ? [hello] : [];
  const { runId } = world.spec.manifest;
  return [
    ...first,
    { kind: 'vote', body: { term: FAR_TERM, candidate: name } },
    { kind: 'lead', body: { term: FAR_TERM, base: null } },
    {
      kind: 'roster',
      body: {
        term: FAR_TERM,
        previous: null,
        manifest: null,
        add: [self],
        regrant: [],
        movableFromMs: 0,
      } as unknown as EntryBodies['roster'],
    },
    { kind: 'down', body: { term: FAR_TERM, previous: null, nodes: [{ node: targetId, silentMs: 1 }] } },
    { kind: 'committee', body: { term: FAR_TERM, previous: null, voters: [name], outgoing: [] } },
    { kind: 'vote', body: { term: FAR_TERM + 1, candidate: name } },
    { kind: 'lead', body: { term: FAR_TERM + 1, base: { author: name, seq: first.length + 5 } } },
    { kind: 'claim', body: { decision: { author: name, seq: 4 }, claims } },
    { kind: 'stop', body: forgeCommand({ order: 'stop', runId, mode: 'now', reason: 'intruder' }) },
    {
      kind: 'phase',
      body: {
        term: FAR_TERM,
        previous: null,
        phase: 'sealed',
        atSwarmMs: 0,
        reason: 'stopped',
        message: 'intruder',
        exit: 'pass',
      } as EntryBodies['phase'],
    },
  ];
}

function sealAll(world: SimWorld, name: string, entryDrafts: readonly Draft[], lamport: number): Entry[] {
  const entries: Entry[] = [];
  for (const draft of entryDrafts) {
    const seq = entries.length + 1;
    const entry = seal({
      author: name,
      seq,
      prev: entries[seq - 2]?.hash ?? '',
      lamport: lamport - entryDrafts.length + seq,
      ...draft,
    } as EntryDraft);
    world.sealed.add(entry);
    entries.push(entry);
  }
  return entries;
}

/** `strength` (0..1) selects whether the intruder writes a `hello` entry, and whether it uses a near or a far Lamport time. */
export function intrude(world: SimWorld, strength: number): void {
  const name = nextIntruderId(world);
  const entries = sealAll(world, name, forgeDrafts(world, name, strength > 0.5), strength % 0.5 > 0.25 ? FAR_LAMPORT : 1_000_000);
  const gossips: Gossip[] = [
    { type: 'entries', entries },
    { type: 'heartbeat', term: FAR_TERM, heartbeat: 1, swarmMs: 0 },
  ];
  for (const node of world.nodes) {
    if (!isUp(node)) continue;
    for (const gossip of gossips) world.deliver(node, { type: 'gossip', nowMs: 0, from: name, gossip });
    const request = { type: 'vote-request', term: 2, pre: false, chainTerm: FAR_TERM, chainLength: 1000 } as const;
    world.deliver(node, { type: 'message', nowMs: 0, from: name, message: request });
    world.deliver(node, {
      type: 'message',
      nowMs: 0,
      from: name,
      message: { type: 'status-report', term: 1, heartbeat: 1, sentMs: 0 } as never,
    });
    world.deliver(node, {
      type: 'message',
      nowMs: 0,
      from: name,
      message: { type: 'vote-response', term: FAR_TERM, pre: false, granted: true, termMax: FAR_TERM } as never,
    });
  }
  world.counts.intruders += 1;
}

/** Returns a command with an invalid signature, to be sent to a node's control socket. */
export function forgedCommandFor(world: SimWorld, amount: number): ReturnType<typeof forgeCommand> {
  const { manifest } = world.spec;
  const commands: OperatorCommand[] = [
    { order: 'stop', runId: manifest.runId, mode: 'now', reason: 'forged' },
    { order: 'scale', runId: manifest.runId, scale: { group: '*', factor: 100, atMs: 0 } },
    { order: 'manifest', manifest: { ...manifest, runId: 'forged', targets: ['*:*'] } },
  ];
  return forgeCommand(commands[Math.min(2, Math.floor(amount * 3))]!);
}
