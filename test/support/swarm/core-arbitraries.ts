// fast-check arbitraries for the property tests of the core: plans and rosters for assign.ts, and swarm logs with every
// kind of entry for log.ts, facts.ts and anti-entropy.ts. All values derive from fast-check's random choices, so a failing seed
// can be replayed. Sizes are small enough that thousands of cases stay cheap.

import {
  type Entry,
  type EntryBodies,
  type EntryKind,
  type NodeId,
  type NodeRole,
  type RosterMember,
  SETUP_STAGES,
} from '../../../node/core/messages.ts';
import type { Plan, Shard } from '../../../node/plan/plan-types.ts';
import { fc } from '../fast-check.ts';
import { manifestOf, planOf, sealForTests, shardOf, signedForTests } from './story.ts';

export const SEED = 20261123;

const REGIONS = ['eu', 'us', 'ap'];

export const memberOf = (
  node: NodeId,
  capacityMillicores: number,
  labels: Record<string, string> = {},
  types: readonly string[] = ['http'],
): RosterMember => ({ node, voter: true, role: 'load', capabilities: { types, cores: 2, memoryMb: 1000, capacityMillicores, labels } });

export const roster: fc.Arbitrary<RosterMember[]> = fc
  .array(
    fc.record({
      capacity: fc.integer({ min: 100, max: 4000 }),
      region: fc.constantFrom(...REGIONS),
      types: fc.constantFrom(['http'], ['http', 'websocket'], ['websocket']),
    }),
    { minLength: 1, maxLength: 12 },
  )
  .map((draws) => draws.map(({ capacity, region, types }, index) => memberOf(`node-${index}`, capacity, { region }, types)));

const shards = fc.array(
  fc.record({
    type: fc.constantFrom('http', 'websocket'),
    costMillicores: fc.integer({ min: 1, max: 600 }),
    startMs: fc.integer({ min: 0, max: 60_000 }),
    region: fc.option(fc.constantFrom(...REGIONS)),
    isMeetings: fc.boolean(),
  }),
  { minLength: 1, maxLength: 40 },
);

export const plan: fc.Arbitrary<Plan> = shards.map((draws) =>
  planOf(
    draws.map(({ type, costMillicores, startMs, region, isMeetings }, id): Shard => {
      const constraints: Record<string, string> = region === null ? {} : { region };
      const kind: Partial<Shard> = isMeetings ? { kind: 'meetings', meetingCount: 2, startMs: 0 } : { startMs };
      return shardOf(id, { type, costMillicores, constraints, ...kind });
    }),
  ),
);

type EntryContent = { [K in EntryKind]: { kind: K; body: EntryBodies[K] } }[EntryKind];
const AUTHORS = ['ann', 'bob', 'cid', 'dan'];
const author = fc.constantFrom(...AUTHORS);
const term = fc.integer({ min: 1, max: 4 });
const seq = fc.integer({ min: 1, max: 8 });
const reference = fc.record({ author, seq });
const maybeReference = fc.option(reference);
const claims = fc.array(fc.record({ shard: fc.integer({ min: 0, max: 5 }), epoch: fc.integer({ min: 1, max: 2 }) }), { maxLength: 3 });
const checkpoints = fc
  .tuple(claims, fc.record({ atMs: fc.nat(), isFinal: fc.boolean(), data: fc.uint8Array({ maxLength: 4 }) }))
  .map(([list, checkpoint]) => list.map((claim) => ({ ...claim, ...checkpoint })));
const capabilities = fc.constant(memberOf('x', 1000).capabilities);
const member = fc.record({ node: author, voter: fc.boolean(), role: fc.constantFrom<NodeRole>('load', 'witness', 'scout'), capabilities });
const meeting = fc.integer({ min: 0, max: 4 });
const values = fc.dictionary(fc.constantFrom('pin', 'url'), fc.string({ maxLength: 3 }), { noNullPrototype: true });
const isSigned = fc.boolean();

const content: fc.Arbitrary<EntryContent> = fc.oneof(
  fc.record({ incarnation: fc.nat(3), voter: fc.boolean() }).map(({ incarnation, voter }): EntryContent => {
    const body = { incarnation, voter, role: 'load' as const, capabilities: memberOf('x', 1000).capabilities, addresses: [], version: '0' };
    return { kind: 'hello', body };
  }),
  fc.record({ term, candidate: author }).map((body): EntryContent => ({ kind: 'vote', body })),
  fc.record({ term, base: maybeReference }).map((body): EntryContent => ({ kind: 'lead', body })),
  fc
    .record({
      term,
      previous: maybeReference,
      manifest: maybeReference,
      add: fc.array(member, { maxLength: 4 }),
      movableFromMs: fc.nat(100),
    })
    .map((body): EntryContent => ({ kind: 'roster', body })),
  fc
    .record({
      term,
      previous: maybeReference,
      voters: fc.uniqueArray(author, { maxLength: 3 }),
      outgoing: fc.uniqueArray(author, { maxLength: 1 }),
    })
    .map((body): EntryContent => ({ kind: 'committee', body })),
  fc.record({ term, length: fc.nat(9), decision: reference }).map((body): EntryContent => ({ kind: 'accept', body })),
  fc.record({ addresses: fc.subarray(['/a', '/b']) }).map((body): EntryContent => ({ kind: 'addresses', body })),
  fc.record({ term, warning: fc.constantFrom(null, 'a', 'b') }).map((body): EntryContent => ({ kind: 'redundancy', body })),
  fc.record({ term }).map((body): EntryContent => ({ kind: 'returned', body })),
  fc.record({ checkpoints, unstarted: claims }).map((body): EntryContent => ({ kind: 'progress', body })),
  fc
    .record({
      isPreflight: fc.boolean(),
      troubles: fc.array(fc.record({ work: fc.oneof(fc.constant('all' as const), fc.subarray([-2, -1, 0, 1])), message: fc.string() }), {
        maxLength: 2,
      }),
    })
    .map((body): EntryContent => ({ kind: 'trouble', body })),
  fc.record({ claims }).map((body): EntryContent => ({ kind: 'yield', body })),
  fc.record({ term, previous: maybeReference, moved: claims, to: author }).map(
    ({ moved, to, ...body }): EntryContent => ({
      kind: 'move',
      body: { ...body, moves: moved.map((claim) => ({ ...claim, to, releaseSeq: 1 })) },
    }),
  ),
  fc.record({ claims }).map((body): EntryContent => ({ kind: 'complete', body })),
  fc
    .record({ term, previous: maybeReference, nodes: fc.array(fc.record({ node: author, silentMs: fc.nat(9) }), { maxLength: 2 }) })
    .map((body): EntryContent => ({ kind: 'down', body })),
  fc
    .record({ term, previous: maybeReference, phase: fc.constantFrom('running' as const, 'draining' as const, 'sealed' as const) })
    .map((body): EntryContent => ({ kind: 'phase', body: { ...body, atSwarmMs: 5, reason: null, message: '', exit: null } })),
  fc.record({ decision: reference, claims }).map((body): EntryContent => ({ kind: 'claim', body })),
  fc.record({ claims }).map((body): EntryContent => ({ kind: 'release', body: { ...body, reason: 'leaves' } })),
  fc
    .record({ facts: fc.array(fc.record({ meeting, values }), { maxLength: 2 }), torndown: fc.array(meeting, { maxLength: 2 }) })
    .map((body): EntryContent => ({ kind: 'meeting', body })),
  fc
    .record({ stage: fc.constantFrom(...SETUP_STAGES), data: fc.constantFrom('', 'a', 'b'), problem: fc.constantFrom(null, 'failed') })
    .map((body): EntryContent => ({ kind: 'setup', body })),
  fc.record({ decision: reference }).map((body): EntryContent => ({ kind: 'ready', body: { ...body, problem: null } })),
  fc.record({ windowLast: fc.nat(9), teardownFailures: fc.nat(2) }).map((body): EntryContent => ({ kind: 'done', body })),
  fc.constant<EntryContent>({ kind: 'bye', body: { reason: 'leaves' } }),
  fc.record({ runId: fc.constantFrom('run', 'other'), isSigned }).map(({ runId, isSigned: hasValidSignature }): EntryContent => {
    const command = signedForTests({ order: 'manifest', manifest: manifestOf({ runId }) });
    return { kind: 'manifest', body: hasValidSignature ? command : { ...command, signature: new Uint8Array([0]) } };
  }),
  isSigned.map((hasValidSignature): EntryContent => {
    const command = signedForTests({ order: 'stop', runId: 'run', mode: 'drain', reason: 'enough' });
    return { kind: 'stop', body: hasValidSignature ? command : { ...command, signature: new Uint8Array([0]) } };
  }),
);

/** Plausible logs of up to four authors. The authors take turns, and each has seen all, some or none of the others' Lamport clocks. */
export const chains: fc.Arbitrary<Entry[][]> = fc
  .array(fc.record({ author: fc.nat(AUTHORS.length - 1), skip: fc.nat(2), word: content }), { minLength: 1, maxLength: 30 })
  .map((turns) => {
    const logs: Entry[][] = AUTHORS.map(() => []);
    for (const turn of turns) {
      const log = logs[turn.author] ?? [];
      const last = log[log.length - 1];
      const lamport = (last?.lamport ?? 0) + 1 + turn.skip;
      log.push(
        sealForTests({
          author: AUTHORS[turn.author] ?? '',
          seq: log.length + 1,
          prev: last?.hash ?? '',
          lamport,
          ...turn.word,
        } as Parameters<typeof sealForTests>[0]),
      );
    }
    return logs.filter((log) => log.length > 0);
  });

/** Interleaves the entries of all chains as `draws` specifies, and preserves each author's order. */
export function interleave(logs: readonly (readonly Entry[])[], draws: readonly number[]): Entry[] {
  const rest = logs.map((log) => [...log]);
  const result: Entry[] = [];
  for (let turn = 0; rest.some((log) => log.length > 0); turn++) {
    const nonEmptyLogs = rest.filter((log) => log.length > 0);
    const next = nonEmptyLogs[(draws[turn % Math.max(1, draws.length)] ?? 0) % nonEmptyLogs.length]?.shift();
    if (next !== undefined) result.push(next);
  }
  return result;
}
