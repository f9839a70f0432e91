// Tests the node's event loop and effect executor: one event at a time, ticks under a message flood, a bounded inbox,
// persisting before publishing, and stopping on an exception.

import { describe, expect, it, vi } from 'vitest';
import { type Effects, type EventDraft, type NodeEvent, noEffects } from '../../../node/core/events.ts';
import type { Entry } from '../../../node/core/messages.ts';
import { INBOX_LIMITS, Inbox } from '../../../node/runtime/inbox.ts';
import { createNodeLoop } from '../../../node/runtime/node-loop.ts';
import { createPerformer, type PerformInit } from '../../../node/runtime/perform-effects.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';

const heartbeat: EventDraft = { type: 'gossip', from: 'a', gossip: { type: 'heartbeat', term: 1, heartbeat: 1, swarmMs: 0 } };

const MIB = 1024 * 1024;

function setUp(
  perform: (effects: Effects) => Promise<void> = async () => {},
  step?: (event: NodeEvent) => Effects,
  isRelaxed = () => false,
) {
  const clock = createManualRuntimeClock();
  const events: NodeEvent[] = [];
  const errors: unknown[] = [];
  const record = (event: NodeEvent): Effects => {
    events.push(event);
    return noEffects();
  };
  const loop = createNodeLoop({
    clock,
    wakeAtMs: () => clock.nowMs() + 1000,
    step: step ?? record,
    perform,
    isRelaxed,
    isVoter: (peer) => peer === 'voter',
    onInternalError: (error) => errors.push(error),
  });
  return { clock, events, faults: errors, loop, typesSeen: () => events.map(({ type }) => type) };
}

describe('the loop', () => {
  it('ticks at least every 50 ms when idle', async () => {
    const { clock, typesSeen } = setUp();
    await clock.advance(500);
    expect(typesSeen().length).toBeGreaterThanOrEqual(9);
    expect(new Set(typesSeen())).toEqual(new Set(['tick']));
  });

  it('ticks every 250 ms while relaxed', async () => {
    let isRelaxed = true;
    const { clock, events } = setUp(undefined, undefined, () => isRelaxed);
    await clock.advance(1000);
    expect(events).toHaveLength(4);
    isRelaxed = false;
    await clock.advance(500);
    expect(events).toHaveLength(10);
  });

  it('processes the next event only after the effects of the previous one are dispatched', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { clock, loop, typesSeen } = setUp(() => promise);
    loop.push(heartbeat);
    loop.push({ type: 'peer-up', peer: 'b' });
    await clock.advance(40);
    expect(typesSeen()).toEqual(['gossip']);
    resolve();
    await clock.advance(0);
    expect(typesSeen()).toEqual(['gossip', 'peer-up']);
  });

  it("drops and counts messages when a peer's queue is full, but never local events", async () => {
    const { clock, loop, typesSeen } = setUp(() => new Promise(() => {}));
    loop.push({ type: 'peer-up', peer: 'first' });
    await clock.advance(0);
    for (let count = 0; count < 1024; count++) loop.receive('a', INBOX_LIMITS.peerBytesMax / 24, () => heartbeat);
    expect(loop.dropped()).toBeGreaterThanOrEqual(1000);
    expect(loop.receive('a', MIB, () => heartbeat)).toBe(false);
    expect(loop.receive('b', MIB, () => heartbeat)).toBe(true);
    expect(loop.push({ type: 'signal', mode: 'now' })).toBe(true);
    expect(typesSeen()).toEqual(['peer-up']);
  });

  it('decodes messages from voters first, then from other peers round-robin', async () => {
    const { clock, loop } = setUp();
    const decoded: string[] = [];
    for (const name of ['flood 1', 'flood 2', 'flood 3', 'other 1', 'voter 1', 'voter 2']) {
      loop.receive(name.slice(0, 5), 100, () => (decoded.push(name) > 0 ? null : heartbeat));
    }
    await clock.advance(100);
    expect(decoded).toEqual(['voter 1', 'voter 2', 'flood 1', 'other 1', 'flood 2', 'flood 3']);
  });

  it.each(['flood', 'voter'])('limits decoding for a %s to its budget without delaying other peers', async (peer) => {
    const { clock, loop } = setUp();
    const decoded = { floodBytes: 0, others: 0 };
    for (let second = 1; second <= 10; second++) {
      for (let count = 0; count < 100; count++) {
        loop.receive(peer, MIB, () => {
          decoded.floodBytes += MIB;
          return null;
        });
      }
      loop.receive('other', 100, () => {
        decoded.others += 1;
        return null;
      });
      await clock.advance(0);
      expect(decoded.others).toBe(second);
      await clock.advance(1000);
    }
    const budgetBytes = INBOX_LIMITS.peerBurstBytes + 10 * INBOX_LIMITS.peerBytesPerS;
    expect(Math.abs(decoded.floodBytes - budgetBytes)).toBeLessThanOrEqual(MIB);
  });

  it('charges a peer for the entries sent in response to its requests', async () => {
    let responses = 0;
    const entries = Array.from({ length: 400 }, (_, seq) => entry(seq));
    const { clock, loop } = setUp(undefined, ({ type }) => {
      if (type !== 'message') return noEffects();
      responses += 1;
      return { ...noEffects(), send: [{ to: 'a', message: { type: 'entries', entries } }] };
    });
    const want: EventDraft = { type: 'message', from: 'a', message: { type: 'want', after: { x: 0 }, full: false } };
    for (let count = 0; count < 1000; count++) loop.receive('a', 30, () => want);
    for (let turn = 0; turn < 500; turn++) await clock.advance(0);
    expect(responses).toBe(82);
  });

  it('limits the total bytes from all peers, and drops from the longest queue', () => {
    const inbox = new Inbox<string>(() => false);
    for (let peer = 0; peer < 50; peer++) for (let count = 0; count < 8; count++) inbox.add(`flood-${peer}`, MIB, 'flood', 0);
    expect(inbox.bytes).toBe(INBOX_LIMITS.bytesMax);
    expect(inbox.add('other', 100, 'other', 0)).toBe(true);
    expect(inbox.bytes).toBeLessThanOrEqual(INBOX_LIMITS.bytesMax);
    expect(Array.from({ length: 51 }, () => inbox.take(0))).toContain('other');
  });

  it('timestamps events when they are processed, and ticks between slow events', async () => {
    const harness = setUp(async () => harness.clock.jump(30));
    const { loop, events } = harness;
    for (let count = 0; count < 6; count++) loop.push(heartbeat);
    await new Promise(setImmediate);
    const times = events.map(({ nowMs }) => nowMs);
    expect(times).toEqual([...times].sort((a, b) => a - b));
    expect(new Set(times.slice(0, 6)).size).toBe(6);
    expect(events.slice(0, 8).some(({ type }) => type === 'tick')).toBe(true);
  });

  it('detects a step of the wall clock', async () => {
    const { clock, events } = setUp();
    clock.stepWall(-60_000);
    await clock.advance(200);
    expect(events.filter(({ type }) => type === 'clock-jumped')).toMatchObject([{ byMs: -60_000 }]);
  });

  it('does not mistake a pause between reading the two clocks for a step', async () => {
    const { clock, typesSeen } = setUp();
    const { wallMs } = clock;
    vi.spyOn(clock, 'wallMs').mockImplementationOnce(() => {
      const readMs = wallMs();
      clock.jump(20_000);
      return readMs;
    });
    await clock.advance(21_000);
    expect(typesSeen()).not.toContain('clock-jumped');
  });

  it('stops permanently on an exception', async () => {
    const {
      clock,
      loop,
      faults: errors,
    } = setUp(undefined, () => {
      throw new Error('broken invariant');
    });
    loop.push(heartbeat);
    await clock.advance(500);
    expect(errors).toMatchObject([{ message: 'broken invariant' }]);
    expect(loop.push(heartbeat)).toBe(false);
  });
});

const entry = (seq: number): Entry => ({ author: 'a', seq, kind: 'bye', body: { reason: '' } }) as unknown as Entry;
const bytes = new Uint8Array([1]);

function createTestPerformer(appendOwn: () => Promise<void>): { perform: (effects: Effects) => Promise<void>; calls: string[] } {
  const calls: string[] = [];
  const call = (name: string) => (): void => void calls.push(name);
  const init = {
    mesh: {
      publish: async () => calls.push('publish'),
      send: async () => calls.push('send'),
      learn: call('learn'),
      dial: async () => ({ ok: true as const, value: null }),
    },
    store: {
      appendOwn: async () => {
        await appendOwn();
        calls.push('persist');
      },
      appendReplicated: async () => void calls.push('keep'),
    },
    codec: { encodeGossip: () => bytes, encodeMessage: () => bytes, encodeEntries: () => [bytes] },
    onEntries: call('entries'),
    onStart: call('start'),
    onStop: call('stop'),
    onReport: call('report'),
    onExit: call('exit'),
    onStorageFailed: (message: string) => calls.push(`failed: ${message}`),
    count: call('count'),
  };
  return { perform: createPerformer(init as unknown as PerformInit), calls };
}

function allEffects(): Effects {
  return {
    ...noEffects(),
    persist: [entry(1)],
    publish: [{ type: 'heartbeat', term: 1, heartbeat: 1, swarmMs: 0 }],
    dial: [{ peer: 'b', addresses: [], connect: false }],
    send: [{ to: 'b', message: { type: 'vote-response', term: 1, pre: true, granted: true, termMax: 1 } }],
    start: [{ what: 'grant', untilMs: 1 }],
    stop: [{ what: 'load', claims: [], graceMs: 0, reason: '' }],
    report: [{ event: 'problem', message: '' }],
    exit: { exit: 'pass', message: '' },
  };
}

describe('performing effects', () => {
  it('keeps the order that the core relies on', async () => {
    const { perform, calls } = createTestPerformer(async () => {});
    await perform(allEffects());
    expect(calls).toEqual(['persist', 'entries', 'publish', 'learn', 'send', 'start', 'stop', 'report', 'exit']);
  });

  it('performs no further effects if an entry cannot be persisted', async () => {
    const { perform, calls } = createTestPerformer(() => Promise.reject(new Error('disk full')));
    await perform(allEffects());
    expect(calls).toEqual(['failed: disk full']);
  });
});
