// Window delivery (P6, P7) under seeded faults, and its costs in the cases that decide whether a large swarm survives.

import { describe, expect, it } from 'vitest';
import { SIGNATURE_BYTES } from '../../node/base/binary/ed25519.ts';
import { hasNumber } from '../../node/base/number-set.ts';
import { batchBytes, type DeliveryView, type ProvenWindow, type ProvenWindowGroup } from '../../node/core/delivery/messages.ts';
import type { NodeId } from '../../node/core/messages.ts';
import { seedRange } from '../support/seeds.ts';
import { DeliveryWorld, type Member, windowKey } from '../support/swarm/delivery-world.ts';

const names = (prefix: string, count: number): NodeId[] => Array.from({ length: count }, (_, index) => `${prefix}${index}`);

interface Committee {
  readonly coordinator: NodeId;
  readonly voters: readonly NodeId[];
  readonly former?: readonly NodeId[];
  readonly isMerging: boolean;
}

/** Delivers the committee to each member at a different random time. */
function announce(world: DeliveryWorld, { coordinator, voters, former = [], isMerging }: Committee, spreadMs = 0): void {
  const others = voters.filter((voter) => voter !== coordinator);
  for (const [index, id] of [...world.members.keys()].entries()) {
    const rotated = others.map((_, offset) => others[(index + offset) % others.length]!);
    const aggregators = isMerging && others.length > 0 ? rotated : [coordinator];
    const view: DeliveryView = { coordinator, aggregators, replicas: voters, sources: [...voters, ...former], isMerging };
    world.events.after(world.random.between(0, spreadMs), () => world.setView(id, view));
  }
  world.runFor(0);
}

function runLoad(world: DeliveryWorld, nodes: readonly NodeId[], seconds: number): void {
  for (let second = 0; second < seconds; second++) {
    for (const [index, id] of nodes.entries()) world.events.after((index * 1000) / nodes.length, () => world.closeWindow(id));
    world.runFor(1000);
  }
}

const missingAt = (evaluator: Member, { id, spooled }: Member): number[] =>
  Array.from({ length: spooled }, (_, index) => index + 1).filter((number) => !evaluator.samples.has(windowKey(id, number)));

function expectComplete(world: DeliveryWorld, evaluator: NodeId, nodes: readonly NodeId[]): void {
  expect(nodes.flatMap((id) => missingAt(world.member(evaluator), world.member(id)).map((number) => windowKey(id, number)))).toEqual([]);
}

/** Asserts that a replica has counted the samples of exactly the windows that it holds, each once. */
function expectExactlyOnce({ samples, replica }: Member): void {
  const held = [...replica.held].flatMap(([node, { intervals }]) =>
    intervals.flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, index) => windowKey(node, first + index))),
  );
  expect([...samples].filter(([, count]) => count !== 1)).toEqual([]);
  expect([...samples.keys()].sort().join()).toBe(held.sort().join());
}

/** Simulates a member that sends its own windows to every voter as first offers and forges the other messages. */
function attack(world: DeliveryWorld, voters: readonly NodeId[]): void {
  const number = ++world.member('hostile').spooled;
  const forged = { node: 'n0', frame: world.frameOf('hostile', world.member('n0').spooled + 1) };
  for (const voter of voters) {
    world.send('hostile', voter, {
      type: 'windows',
      serial: 1,
      last: number,
      isFirstOffer: true,
      frames: [world.frameOf('hostile', number, voter)],
    });
    world.send('hostile', voter, {
      type: 'batches',
      batches: [{ origin: 'hostile/1', seq: 1, groups: [[forged]], signature: new Uint8Array(64) }],
    });
  }
  world.send('hostile', 'n0', { type: 'ack', serial: 2 ** 40, upTo: 2 ** 40, missing: [], credit: 0 });
}

function injectFault(world: DeliveryWorld, committee: Committee, lost: Set<NodeId>): Committee {
  const { random } = world;
  const alive = [...world.members.keys()].filter((id) => !lost.has(id) && id !== 'hostile');
  const voter = random.pick(committee.voters);
  const anyMember = random.pick(alive);
  const restart = (id: NodeId): void => {
    world.member(id).isUp = false;
    world.events.after(random.between(100, 6000), () => lost.has(id) || world.start(id));
  };
  const spare = alive.find((id) => id.startsWith('v') && !committee.voters.includes(id) && !committee.former?.includes(id));
  const fault = random.pick(['restart', 'restart voter', 'stall', 'cut', 'elect', 'replace', 'lose']);
  if (fault === 'restart') restart(anyMember);
  if (fault === 'restart voter') restart(voter);
  if (fault === 'stall') world.stall(voter, random.between(500, 20_000));
  if (fault === 'cut') for (const other of alive) if (random.bernoulli(0.5)) world.cut.add(`${voter}>${other}`);
  if (fault === 'elect') return { ...committee, coordinator: voter };
  const removed = fault === 'replace' && spare !== undefined ? voter : fault === 'lose' && anyMember.startsWith('n') ? anyMember : null;
  if (removed === null) return committee;
  if (removed !== voter || random.bernoulli(0.7)) {
    lost.add(removed);
    world.member(removed).isUp = false;
  }
  if (removed !== voter) return committee;
  const voters = committee.voters.map((id) => (id === voter ? spare! : id));
  const coordinator = voter === committee.coordinator ? random.pick(voters) : committee.coordinator;
  return { ...committee, voters, coordinator, former: [...(committee.former ?? []), voter] };
}

describe('under faults', () => {
  it.each(seedRange(40))('every window counts once at the final coordinator, seed %i', (seed) => {
    const nodes = [...names('n', 6), 'v1'];
    const world = new DeliveryWorld(seed, [...names('v', 8), ...names('n', 6), 'hostile']);
    const { random } = world;
    const lost = new Set<NodeId>();
    const isAttacked = random.bernoulli(0.3);
    let committee: Committee = { coordinator: 'v0', voters: names('v', random.pick([1, 3, 5])), isMerging: random.bernoulli(0.7) };
    Object.assign(world.link, { loss: random.pick([0, 0.02, 0.2]), delayMs: random.between(1, 200) });
    announce(world, committee);
    for (let round = 0; round < 15; round++) {
      if (isAttacked) attack(world, committee.voters);
      if (random.bernoulli(0.3)) world.cut.clear();
      committee = injectFault(world, committee, lost);
      announce(world, committee, 1900);
      runLoad(world, nodes, 2);
    }
    world.cut.clear();
    world.link.loss = 0;
    world.runFor(35_000);

    const survivors = [...world.members.values()].filter(({ isUp }) => isUp);
    const evaluator = world.member(committee.coordinator);
    expect(world.offenses).toEqual([]);
    for (const member of survivors) expectExactlyOnce(member);
    const senders = nodes.filter((id) => !lost.has(id));
    expectComplete(world, evaluator.id, senders);
    for (const id of senders) expect(world.member(id).sender.confirmed).toBe(world.member(id).spooled);
    // For a lost node, every window on a surviving disk counts, unless it was merged with a window that took another path.
    const isHeld = (node: NodeId, number: number): boolean => hasNumber(evaluator.replica.held.get(node) ?? { intervals: [] }, number);
    for (const group of survivors.flatMap(({ log }) => log.flatMap(({ groups }) => groups))) {
      expect(group.some(({ node, frame }) => isHeld(node, frame.number))).toBe(true);
    }
    const batchCount = (member: Member): number => member.log.length;
    expect(committee.voters.map((id) => batchCount(world.member(id)))).toEqual(committee.voters.map(() => batchCount(evaluator)));
  });
});

describe.each([
  ['a small swarm', false],
  ['a large swarm', true],
])('in %s', (_name, isMerging) => {
  const voters = names('v', 5);
  const nodes = names('n', 12);
  function createLoadedWorld(): DeliveryWorld {
    const world = new DeliveryWorld(1, [...voters, ...nodes, 'hostile']);
    world.link.delayMs = 150;
    announce(world, { coordinator: 'v0', voters, isMerging });
    runLoad(world, nodes, 30);
    world.runFor(2000);
    return world;
  }

  it('a successor and a last surviving voter have the history without any retransmission', () => {
    const world = createLoadedWorld();
    for (const id of voters.slice(0, -1)) world.member(id).isUp = false;
    expectComplete(world, 'v4', nodes);
    announce(world, { coordinator: 'v4', voters, isMerging });
    world.runFor(15_000);
    expect(world.totals.retransmitted).toBe(0);
    expect(nodes.map((id) => world.member(id).sender.confirmed)).toEqual(nodes.map(() => 30));
  });

  it('a stalled voter receives a limited number of windows, and the rest after it resumes', () => {
    const world = createLoadedWorld();
    const stalled = isMerging ? 'v1' : 'v0';
    world.stall(stalled, 12_000);
    runLoad(world, nodes, 11);
    for (const id of nodes) expect(world.member(id).sender.offers.filter(({ to }) => to === stalled)).toEqual([]);
    runLoad(world, nodes, 4);
    world.runFor(5000);
    expectComplete(world, 'v0', nodes);
    expectExactlyOnce(world.member('v0'));
  });
});

it('merges a second of windows into one batch and one sync at each aggregator', () => {
  const nodes = names('n', 100);
  const world = new DeliveryWorld(1, [...names('v', 3), ...nodes]);
  announce(world, { coordinator: 'v0', voters: names('v', 3), isMerging: true });
  runLoad(world, nodes, 10);
  world.runFor(2000);
  expectComplete(world, 'v0', nodes);
  expect(world.member('v0').log.length).toBeLessThanOrEqual(2 * 10);
  expect(world.totals.syncs).toBeLessThanOrEqual(3 * 2 * 10);
});

it('stops merging the windows of a member that keeps invalidating groups', () => {
  const [voters, nodes] = [names('v', 3), names('n', 8)];
  const world = new DeliveryWorld(1, [...voters, ...nodes, 'hostile']);
  announce(world, { coordinator: 'v0', voters, isMerging: true });
  const retransmittedIn = (seconds: number): number => {
    const before = world.totals.retransmitted;
    for (let second = 0; second < seconds; second++) {
      attack(world, voters);
      runLoad(world, nodes, 1);
    }
    return world.totals.retransmitted - before;
  };
  expect(retransmittedIn(45)).toBeGreaterThan(0);
  expect(retransmittedIn(30)).toBe(0);
  world.runFor(5000);
  expectComplete(world, 'v0', nodes);
  expect(world.refused.get('batches-of-a-non-voter')).toBe(75 * voters.length);
});

it('limits the storage that a flood of windows can use', () => {
  const world = new DeliveryWorld(1, ['v0', 'n0', 'hostile']);
  announce(world, { coordinator: 'v0', voters: ['v0'], isMerging: false });
  for (let serial = 1; serial <= 2000; serial++) {
    const frames = Array.from({ length: 10 }, (_, index) => world.frameOf('hostile', serial * 100 + index * 2));
    world.events.after(serial, () => world.send('hostile', 'v0', { type: 'windows', serial, last: 2 ** 40, isFirstOffer: false, frames }));
  }
  runLoad(world, ['n0'], 3);
  expectComplete(world, 'v0', ['n0']);
  expect(world.refused.get('delivery-over-limit')).toBeGreaterThan(500);
  expect(world.member('v0').samples.size).toBeLessThan(400);
});

describe('with a hostile voter', () => {
  const voters = ['v0', 'v1', 'hostile'];
  const nodes = names('n', 2);

  /** The hostile voter's process is stopped, so only the test sends messages on its behalf. */
  function createWorld(isMerging: boolean): DeliveryWorld {
    const world = new DeliveryWorld(1, [...voters, ...nodes]);
    world.member('hostile').isUp = false;
    announce(world, { coordinator: 'v0', voters, isMerging });
    return world;
  }

  /** Offers the coordinator a log with one batch for each group. */
  function offerLog(world: DeliveryWorld, origin: string, groups: readonly ProvenWindowGroup[]): void {
    const { proofs } = world.member('hostile').replica.config;
    const emptyProgress = { want: [], request: 1, serving: 0, sent: {}, unmergeable: [] };
    world.send('hostile', 'v0', { type: 'progress', origin: 'hostile/1', have: { [origin]: groups.length }, ...emptyProgress });
    for (const [index, group] of groups.entries()) {
      const content = { origin, seq: index + 1, groups: [group] };
      world.send('hostile', 'v0', { type: 'batches', batches: [{ ...content, signature: proofs.signBatch(content) }] });
    }
    world.runFor(500);
  }

  const windowOf = (world: DeliveryWorld, node: NodeId, aggregator: NodeId | null): ProvenWindow => ({
    node,
    frame: world.frameOf(node, 1, aggregator),
  });
  const falsified = ({ node, frame }: ProvenWindow): ProvenWindow => ({
    node,
    frame: { ...frame, payload: new TextEncoder().encode('forged') },
  });

  it.each<[string, string, (world: DeliveryWorld) => ProvenWindowGroup]>([
    ['a fabricated window', 'hostile/1', (world) => [{ ...windowOf(world, 'hostile', null), node: 'n0' }]],
    ['a modified window', 'hostile/1', (world) => [falsified(windowOf(world, 'n0', null))]],
    ['a window addressed to another voter', 'hostile/1', (world) => [falsified(windowOf(world, 'n0', 'v1'))]],
    ['a signed window in a merged group', 'hostile/1', (world) => [windowOf(world, 'hostile', 'hostile'), windowOf(world, 'n0', null)]],
    ["a batch in another voter's name", 'v1/9', (world) => [falsified(windowOf(world, 'n0', 'v1'))]],
  ])('%s is rejected, and the real windows count', (_name, origin, forge) => {
    for (const isMerging of [false, true]) {
      const world = createWorld(isMerging);
      offerLog(world, origin, [forge(world)]);
      expect(world.member('v0').log).toEqual([]);
      runLoad(world, nodes, 3);
      world.runFor(8000);
      expectComplete(world, 'v0', nodes);
      expectExactlyOnce(world.member('v0'));
      expect(world.offenses).toEqual([{ kind: 'forgery', node: 'hostile', at: 'v0' }]);
    }
  });

  it.each([
    ['its own windows', (world: DeliveryWorld, number: number) => ({ node: 'hostile', frame: world.frameOf('hostile', number) })],
    ["copies of another node's window", (world: DeliveryWorld) => windowOf(world, 'n0', null)],
  ])('a flood of batches with %s is capped at twice the budget and does not affect other nodes', (_name, make) => {
    const world = createWorld(false);
    Object.assign(world, { windowBytes: 10_000, budgetBytes: 100_000 });
    const groups = Array.from({ length: 100 }, (_, index) => [make(world, index + 1)]);
    offerLog(world, 'hostile/1', groups);
    const storedBytes = (): number => world.member('v0').log.reduce((sum, batch) => sum + batchBytes(batch), 0);
    expect(storedBytes()).toBeGreaterThan(world.budgetBytes);
    world.start('v0');
    offerLog(world, 'hostile/2', groups);
    expect(storedBytes()).toBeLessThanOrEqual(2 * world.budgetBytes);
    runLoad(world, nodes, 5);
    expectComplete(world, 'v0', nodes);
  });
});

it("rejects a node's windows beyond its budget, even after a restart, and stops requesting them", () => {
  const world = new DeliveryWorld(1, ['v0', 'v1', 'n0', 'large']);
  Object.assign(world, { windowBytes: 10_000, budgetBytes: 105_000 });
  announce(world, { coordinator: 'v0', voters: ['v0', 'v1'], isMerging: false });
  runLoad(world, ['large'], 15);
  expect(world.offenses).toEqual([{ kind: 'over-budget', node: 'large', at: 'v0' }]);
  world.start('v0');
  runLoad(world, ['n0', 'large'], 5);
  world.runFor(20_000);
  for (const voter of ['v0', 'v1']) {
    expectComplete(world, voter, ['n0']);
    expect(missingAt(world.member(voter), world.member('large'))).toEqual([11, 12, 13, 14, 15, 16, 17, 18, 19, 20]);
  }
  expect(world.totals.retransmitted).toBeLessThanOrEqual(10);
});

it('catches up on three hours at the speed of the link, from a spool and from a voter', () => {
  const [windows, windowBytes, bytesPerMs] = [10_800, 2000, 2500];
  const transferMs = (windows * windowBytes) / bytesPerMs;
  const world = new DeliveryWorld(1, ['v0', 'v1', 'n0']);
  Object.assign(world.link, { delayMs: 150, bytesPerMs });
  world.windowBytes = windowBytes;
  world.member('n0').spooled = windows;
  world.start('n0');
  announce(world, { coordinator: 'v0', voters: ['v0'], isMerging: false });
  world.runFor(transferMs + 2000);
  expectComplete(world, 'v0', ['n0']);
  expect(world.totals.retransmitted).toBe(windows);

  announce(world, { coordinator: 'v1', voters: ['v0', 'v1'], isMerging: false });
  world.runFor(transferMs + 2000);
  expectComplete(world, 'v1', ['n0']);
  expect(world.totals.retransmitted).toBe(windows);
  expect(world.totals.batchBytes).toBeLessThan(1.02 * windows * (windowBytes + SIGNATURE_BYTES));
});
