// Tests what a voter accepts, counts and acknowledges: each window once and only from its disk (P6), and nothing that is
// forged or beyond its sender's limits (P7).

import { describe, expect, it } from 'vitest';
import { checkArrival, type DeliveryGate } from '../../../../node/core/delivery/gate.ts';
import {
  type DeliveryProofs,
  type DeliveryView,
  EMPTY_VIEW,
  type ProgressMessage,
  type ProofKind,
  type ProvenFrame,
  type ProvenWindowGroup,
  type ReplicaMessage,
  type WindowBatch,
} from '../../../../node/core/delivery/messages.ts';
import { applyBatch, stepReplica } from '../../../../node/core/delivery/replica.ts';
import { createReplica, type ReplicaEffects } from '../../../../node/core/delivery/replica-state.ts';
import { isCaughtUp, isHandedOver } from '../../../../node/core/delivery/replication.ts';

const MIB = 1024 * 1024;
const VIEW = { ...EMPTY_VIEW, coordinator: 'self', replicas: ['self', 'peer', 'witness'], sources: ['self', 'peer'] };
const PROOFS = ['signed', 'entrusted', null] as const;
const PAYLOAD = new Uint8Array(MIB);

/** `bytes` includes the envelope of 176 bytes. */
const frameOf = (number: number, kind: ProofKind | null = 'signed', bytes = 200): ProvenFrame => ({
  number,
  payload: PAYLOAD.subarray(0, bytes - 176),
  proof: Uint8Array.of(PROOFS.indexOf(kind)),
});
const batchOf = (seq: number, ...frames: ProvenFrame[]): WindowBatch => ({
  origin: 'peer/1',
  seq,
  groups: [frames.map((frame) => ({ node: 'author', frame }))],
  signature: Uint8Array.of(1),
});
const upTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);
const numbersOf = (groups: readonly ProvenWindowGroup[]): number[][] => groups.map((group) => group.map(({ frame }) => frame.number));
const acksOf = ({ send }: ReplicaEffects) => send.flatMap(({ message }) => (message.type === 'ack' ? message : []));

function replicaOf(view: Partial<DeliveryView> = {}, budgetBytes = 1024 * MIB) {
  const proofs: DeliveryProofs = {
    checkWindow: ({ frame }) => PROOFS[frame.proof[0]!] ?? null,
    signBatch: () => Uint8Array.of(1),
    isBatchSigned: ({ signature }) => signature[0] === 1,
  };
  const state = createReplica(
    { self: 'self', incarnation: 1, merge: (windows) => [windows], proofs, isMember: () => true, budgetBytes: () => budgetBytes },
    0,
  );
  stepReplica(state, { type: 'view', view: { ...VIEW, ...view } }, 0);
  const receive = (from: string, message: ReplicaMessage) => stepReplica(state, { type: 'message', from, message }, 0);
  return {
    state,
    tick: (nowMs: number) => stepReplica(state, { type: 'tick' }, nowMs),
    written: () => stepReplica(state, { type: 'written' }, 0),
    offer: (frames: ProvenFrame[], isFirstOffer = true, last = 3) =>
      receive('author', { type: 'windows', serial: 7, last, isFirstOffer, frames }),
    copy: (batches: WindowBatch[], from = 'peer') => receive(from, { type: 'batches', batches }),
    progress: (fields: Partial<ProgressMessage> = {}, from = 'peer') =>
      receive(from, {
        type: 'progress',
        origin: 'peer/1',
        have: { 'peer/1': 1 },
        want: [],
        request: 1,
        serving: 0,
        sent: {},
        unmergeable: [],
        ...fields,
      }),
  };
}

describe('the gate', () => {
  it.each([
    ['author', 'load', 'windows', null],
    ['author', null, 'windows', 'delivery-of-a-non-member'],
    ['author', 'load', undefined, 'malformed-delivery'],
    ['author', 'load', 'ack', 'ack-of-a-non-voter'],
    ['author', 'load', 'progress', 'progress-of-a-non-voter'],
    ['witness', 'witness', 'windows', 'windows-of-a-witness'],
    ['witness', 'witness', 'batches', 'batches-of-a-non-voter'],
    ['witness', 'witness', 'progress', null],
    ['peer', 'load', 'batches', null],
  ] as const)('judges %s, with the role %s, sending %s', (from, role, type, reason) => {
    expect(checkArrival(new Map(), VIEW, { from, role, type, bytes: 1 }, 0)).toBe(reason);
  });

  it.each([
    [1, 256],
    [MIB, 32],
  ])('passes messages of %i bytes in a burst of %i, and twice as many per second', (bytes, burst) => {
    const gate: DeliveryGate = new Map();
    const passedAt = (nowMs: number) =>
      upTo(300).filter(() => checkArrival(gate, VIEW, { from: 'author', role: 'load', type: 'windows', bytes }, nowMs) === null).length;
    expect([passedAt(0), passedAt(250)]).toEqual([burst, burst / 2]);
  });
});

describe('the intake', () => {
  it('counts and acknowledges windows once they are on disk, and stores no duplicate', () => {
    const { offer, written } = replicaOf();
    const offered = offer([frameOf(1), frameOf(1), frameOf(3)]);
    expect([numbersOf(offered.write[0]!.groups), offered.count, acksOf(offered)]).toEqual([[[1], [3]], [], []]);
    const stored = written();
    expect([numbersOf(stored.count), acksOf(stored)]).toMatchObject([
      [[1], [3]],
      [{ serial: 7, upTo: 1, missing: [{ first: 2, last: 2 }] }],
    ]);
    expect(offer([frameOf(3)]).write).toEqual([]);
  });

  it.each([
    ['self', 1999, 3, 0],
    ['self', 2000, 3, 3],
    ['self', 2000, 1000, 372],
    ['peer', 2000, 3, 0],
  ])('under the coordinator %s at %i ms, answers %i missing windows with a credit of %i', (coordinator, nowMs, last, credit) => {
    const { offer, tick } = replicaOf({ coordinator });
    tick(nowMs);
    expect(acksOf(offer([], true, last))).toMatchObject([{ credit }]);
  });

  it.each<[Partial<DeliveryView>, boolean, number]>([
    [{ isMerging: true }, false, 1],
    [{ coordinator: 'peer' }, true, 1],
    [{ coordinator: 'peer' }, false, 0],
    [{ sources: ['peer'] }, true, 0],
    [{ replicas: ['peer'] }, true, 0],
  ])('stores only what is meant for it, with the view %j and a first offer: %s', (view, isFirstOffer, count) => {
    expect(replicaOf(view).offer([frameOf(1)], isFirstOffer).write).toHaveLength(count);
  });

  it.each([
    ['without a proof', [frameOf(1), frameOf(2, null)], MIB, 1, 'windows-without-proof'],
    ['beyond the budget', upTo(3).map((number) => frameOf(number)), 8192, 2, 'windows-over-budget'],
    ['while 8 MiB wait for the disk', upTo(9).map((number) => frameOf(number, 'signed', MIB)), 99 * MIB, 8, 'windows-over-limit'],
  ])('refuses a window %s', (_, frames, budgetBytes, count, reason) => {
    const { offer, written } = replicaOf({}, budgetBytes);
    expect([offer(frames).refused, written().count.length]).toEqual([[reason], count]);
  });

  it('refuses an author beyond a burst of 256 MiB, and then allows 1 MiB per second', () => {
    const { offer, written, tick } = replicaOf();
    const isCounted = (number: number) => offer([frameOf(number, 'signed', MIB)]).refused.length === 0 && written().count.length === 1;
    expect(upTo(257).filter(isCounted)).toHaveLength(256);
    tick(1001);
    expect([257, 258].map(isCounted)).toEqual([true, false]);
  });

  it.each([
    [255, 999, 1],
    [256, 999, 0],
    [256, 513, 1],
  ])('limits fragmentation: %i ranges and window %i', (ranges, number, count) => {
    const { state, offer } = replicaOf();
    applyBatch(state, batchOf(1, ...upTo(ranges).map((range) => frameOf(2 * range))));
    expect(offer([frameOf(number)]).write).toHaveLength(count);
  });

  it('acknowledges without a write if the only window has arrived by another path', () => {
    const { state, offer, tick } = replicaOf({ isMerging: true });
    offer([frameOf(1)]);
    applyBatch(state, batchOf(1, frameOf(1)));
    expect(acksOf(tick(1000))).toMatchObject([{ upTo: 1 }]);
  });

  it('has one write in progress at a time', () => {
    const { offer, written } = replicaOf();
    offer([frameOf(1)]);
    expect(offer([frameOf(2)]).write).toEqual([]);
    expect([numbersOf(written().count), numbersOf(written().count)]).toEqual([[[1]], [[2]]]);
  });

  it.each([
    [true, [], [[1, 2]]],
    [false, [], [[1], [2]]],
    [true, ['author'], [[1], [2]]],
  ])('decides on a merge for a first offer (%s) if %j are unmergeable', (isFirstOffer, unmergeable, groups) => {
    const { offer, progress, tick, written } = replicaOf({ isMerging: true, coordinator: isFirstOffer ? 'peer' : 'self' });
    progress({ unmergeable });
    offer([frameOf(1, 'entrusted'), frameOf(2, 'entrusted')], isFirstOffer);
    tick(1000);
    expect(numbersOf(written().count)).toEqual(groups);
  });

  it('wakes up to close a merge, and splits a group that exceeds a message', () => {
    const { state, offer, tick, written } = replicaOf({ isMerging: true, replicas: ['self'] });
    offer(upTo(4).map((number) => frameOf(number, 'entrusted', MIB)));
    expect(state.wakeAtMs).toBe(1000);
    tick(1000);
    expect(numbersOf(written().count)).toEqual([
      [1, 2],
      [3, 4],
    ]);
  });

  it('restores its position and the budgets from its log, and names an offender once', () => {
    const { state, offer, written } = replicaOf({}, 8192);
    applyBatch(state, { ...batchOf(1, frameOf(1)), origin: 'self/1' });
    expect(offer([2, 3, 4].map((number) => frameOf(number)))).toMatchObject({ write: [{ seq: 2 }], offenses: [{ kind: 'over-budget' }] });
    written();
    expect([state.accounts.get('self')?.get('author'), state.copyBytes]).toEqual([8192, 0]);
  });

  it('merges for one second, and leaves out signed windows and those that arrived by another path', () => {
    const { state, offer, tick } = replicaOf({ isMerging: true });
    offer([...upTo(3).map((number) => frameOf(number, 'entrusted')), frameOf(4)]);
    applyBatch(state, batchOf(1, frameOf(2)));
    expect([tick(999).write, numbersOf(tick(1000).write[0]!.groups)]).toEqual([[], [[4], [1, 3]]]);
  });
});

describe('replication', () => {
  const valid = batchOf(1, frameOf(1));

  it('counts batches in sequence, and a group only if all its windows are new', () => {
    const { state } = replicaOf();
    const batches = [batchOf(2, frameOf(9)), valid, batchOf(1, frameOf(8)), batchOf(2, frameOf(1), frameOf(2)), batchOf(3, frameOf(2))];
    expect(batches.map((batch) => numbersOf(applyBatch(state, batch)))).toEqual([[], [[1]], [], [], [[2]]]);
  });

  it.each<[string, WindowBatch[], number, string[]]>([
    ['a repeated batch', [valid, valid], 1, []],
    ['merged windows', [batchOf(1, frameOf(1, 'entrusted'), frameOf(2, 'entrusted'))], 1, []],
    ['a batch after a gap', [batchOf(2, frameOf(1))], 0, []],
    ['a log that it did not request', [{ ...valid, origin: 'other/1' }], 0, []],
    ['more than twice the budget', upTo(3).map((seq) => batchOf(seq, frameOf(seq))), 2, ['batches-over-budget']],
  ])('judges %s', (_, batches, count, refused) => {
    const { progress, copy } = replicaOf({}, 4096);
    progress();
    const effects = copy(batches);
    expect([effects.write.length, effects.refused]).toEqual([count, refused]);
  });

  it.each([
    ['an unsigned batch', { ...valid, signature: Uint8Array.of(0) }],
    ['an invented window', { ...valid, groups: [...valid.groups, ...batchOf(1, frameOf(2, null)).groups] }],
    ['a signed window that it merged', batchOf(1, frameOf(1, 'entrusted'), frameOf(2))],
  ])('copies nothing more from a voter that sent %s', (_, batch) => {
    const { progress, copy } = replicaOf();
    progress();
    expect([copy([batch]), copy([valid])]).toMatchObject([{ write: [], offenses: [{ kind: 'forgery', node: 'peer' }] }, { write: [] }]);
  });

  it('reports its progress to all replicas once per second', () => {
    const { state, tick } = replicaOf();
    expect([tick(999).send, tick(1000).send, state.wakeAtMs]).toMatchObject([[], [{ to: 'peer' }, { to: 'witness' }], 2000]);
  });

  it.each([
    [0, []],
    [2500, ['peer/1']],
  ])('requests a log from another voter only if its own has been silent for long: %i ms', (nowMs, want) => {
    const { state, progress, tick } = replicaOf({ sources: ['self', 'peer', 'other'] });
    progress();
    tick(nowMs);
    progress({ origin: 'other/1', have: { 'peer/1': 1, 'self/1': 0 } }, 'other');
    expect(state.peers.get('other')?.want).toEqual(want);
  });

  it('copies at most 128 logs of one voter, and continues those', () => {
    const { progress, copy } = replicaOf();
    const batches = upTo(129).map((incarnation) => ({ ...valid, origin: `peer/${incarnation}` }));
    progress({ have: Object.fromEntries(batches.map(({ origin }) => [origin, 1])) });
    expect([copy(batches).write.length, copy([batchOf(2, frameOf(2))]).refused]).toEqual([128, []]);
  });

  it('refuses copies while more than 64 MiB wait for the disk', () => {
    const { progress, copy, written } = replicaOf();
    const batches = upTo(66).map((seq) => batchOf(seq, frameOf(seq, 'signed', MIB)));
    progress();
    expect([copy(batches).refused, written().count.length, copy(batches).write.length]).toEqual([['batches-over-limit'], 65, 1]);
  });

  it('refuses nodes that pose as a voter', () => {
    const { progress, copy } = replicaOf();
    const reasons = [progress({}, 'author'), progress({}, 'witness'), copy([valid], 'witness')].flatMap(({ refused }) => refused);
    expect(reasons).toEqual(['progress-of-a-non-voter', 'progress-of-another-origin', 'batches-of-a-non-voter']);
  });

  it.each([
    [1, 2499, false],
    [1, 2500, true],
    [0, 0, true],
  ])('knows whether it is caught up with a peer that had %i batches %i ms ago', (count, nowMs, expected) => {
    const { state, progress, tick } = replicaOf();
    progress({ have: { 'peer/1': count } });
    tick(nowMs);
    expect(isCaughtUp(state)).toBe(expected);
  });

  it.each([0, 1])('renews its request if %i batches were lost', (count) => {
    const { state, progress } = replicaOf();
    progress({ have: { 'peer/1': 1, 'peer/2': 0 } });
    const { request } = state.peers.get('peer')!;
    progress({ serving: request, sent: { 'peer/1': count } });
    expect(state.peers.get('peer')?.request).toBe(request + count);
  });

  it('sends a batch once per request, and has handed over only when the coordinator holds it', () => {
    const { state, offer, tick, written, progress } = replicaOf({ coordinator: 'peer', isMerging: true });
    offer([frameOf(1)]);
    expect(isHandedOver(state)).toBe(false);
    tick(1000);
    written();
    const sent = [{ to: 'peer', origin: 'self/1', first: 1, last: 1 }];
    expect([1, 1, 2].map((request) => progress({ want: ['self/1'], request }).sendBatches)).toEqual([sent, [], sent]);
    expect(isHandedOver(state)).toBe(false);
    progress({ have: { 'self/1': 1 } });
    expect(isHandedOver(state)).toBe(true);
  });
});
