// Tests the bundle tracker for booting instances with a manual clock. The seed serves each block once, no instance
// waits for a peer that is dead, dishonest or unreachable, and invalid reports are rejected. Also tests that block
// ranges cover the bundle exactly and that the list's hash matches its bytes.

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { BLOCKS_MAX, blockBytesFor, blockRange, encodeBlockList } from '../../../../bootstrap/bundle/blocks.ts';
import { createTracker, type PeerReport, parseReport, type Tracker, type TrackerResponse } from '../../../../bootstrap/bundle/tracker.ts';
import { cases, fc } from '../../../support/fast-check.ts';

const BLOCKS = 16;
const idOf = (instance: number): string => instance.toString(16).padStart(32, '0');
const encodeBlocks = (...blocks: number[]): string => {
  const bytes = Buffer.alloc(BLOCKS / 8);
  for (const block of blocks) bytes[block >> 3] = (bytes[block >> 3] as number) | (1 << (block & 7));
  return bytes.toString('hex');
};
const ALL = Array.from({ length: BLOCKS }, (_, block) => block);
const decodeBlocks = (have: string): number[] =>
  ALL.filter((block) => ((Buffer.from(have, 'hex')[block >> 3] as number) >> (block & 7)) & 1);

interface TrackerHarness {
  sendReport(
    instance: number,
    nowMs: number,
    changes?: Partial<Omit<PeerReport, 'have' | 'taking'>> & { have?: readonly number[]; taking?: readonly number[] },
  ): TrackerResponse;
}

function createTrackerHarness(expected = 4): TrackerHarness {
  const tracker: Tracker = createTracker({ blockCount: BLOCKS, expected, random: () => 0.5 });
  return {
    sendReport(instance, nowMs, { have = [], taking = [], ...changes } = {}) {
      const report: PeerReport = {
        id: idOf(instance),
        port: 4001,
        host: null,
        have: encodeBlocks(...have),
        taking: [...taking],
        avoid: [],
        ...changes,
      };
      const response = tracker.report(report, `::ffff:10.0.0.${instance}`, nowMs);
      if (response === null) throw new Error('refused');
      return response;
    },
  };
}

describe('the tracker', () => {
  it('assigns a few blocks at a time, and never the same block to two instances', () => {
    const { sendReport } = createTrackerHarness();
    const one = sendReport(1, 0).take;
    const two = sendReport(2, 0).take;
    expect(one).toHaveLength(4);
    expect(two).toHaveLength(4);
    expect(new Set([...one, ...two]).size).toBe(8);
    // Eight blocks are in flight, which is the limit for the seed's uplink.
    expect(sendReport(3, 0).take).toEqual([]);
    expect(sendReport(1, 100, { have: one, taking: [] }).take).toHaveLength(2);
  });

  it('serves each block from the seed once, while peers exchange the rest', () => {
    const { sendReport } = createTrackerHarness(8);
    const assigned: number[] = [];
    const have = new Map<number, number[]>();
    for (let round = 0; round < 20; round++)
      for (let instance = 1; instance <= 8; instance++) {
        const response = sendReport(instance, round * 300, { have: have.get(instance) ?? [] });
        assigned.push(...response.take);
        const fromPeers = ALL.filter((block) => response.peers.some((peer) => decodeBlocks(peer.have).includes(block)));
        have.set(instance, [...new Set([...(have.get(instance) ?? []), ...response.take, ...fromPeers])]);
      }
    expect(assigned.toSorted((one, other) => one - other)).toEqual(ALL);
    expect([...have.values()].map((each) => each.length)).toEqual(Array(8).fill(BLOCKS));
  });

  it('lets a stalled instance fetch one block from the seed although peers have it', () => {
    const { sendReport } = createTrackerHarness();
    sendReport(1, 0, { have: ALL });
    expect(sendReport(2, 0).take).toEqual([]);
    sendReport(1, 2_900, { have: ALL });
    expect(sendReport(2, 2_900).take).toEqual([]);
    expect(sendReport(2, 3_100).take).toHaveLength(1);
  });

  it('reassigns a block when its instance gives up or stops reporting', () => {
    const { sendReport } = createTrackerHarness(1);
    const first = sendReport(1, 0).take;
    expect(sendReport(1, 300, { taking: first }).take).toEqual([]);
    expect(sendReport(1, 600, { taking: [] }).take).toEqual(first);
    expect(sendReport(2, 700).take).not.toEqual(first);
    expect(sendReport(3, 20_000).take).toEqual(first);
  });

  it('expires a block assignment', () => {
    const { sendReport } = createTrackerHarness();
    const first = sendReport(1, 0).take;
    for (let nowMs = 5_000; nowMs <= 30_000; nowMs += 5_000) expect(sendReport(1, nowMs, { taking: first }).take).toEqual([]);
    // The expired blocks can be assigned to any instance, including this one.
    expect(sendReport(1, 30_100, { taking: first }).take).toEqual(first);
  });

  it('does not rely on a peer that is unreachable or that the requester avoids', () => {
    const { sendReport } = createTrackerHarness();
    sendReport(1, 0, { have: ALL, port: null });
    expect(sendReport(2, 0)).toMatchObject({ peers: [], take: [0, 1, 2, 3] });
    sendReport(3, 0, { have: ALL });
    expect(sendReport(4, 0).take).toEqual([]);
    expect(sendReport(4, 0, { avoid: ['10.0.0.3:4001'] })).toMatchObject({ take: [4, 5], peers: [{ host: '10.0.0.2' }] });
    // Other instances still get this peer, because `avoid` affects only the requester's responses.
    expect(sendReport(5, 0).peers.map(({ host }) => host)).toContain('10.0.0.3');
  });

  it('lists a limited number of peers by observed or advertised address, useful ones first', () => {
    const { sendReport } = createTrackerHarness(100);
    for (let instance = 2; instance < 40; instance++) sendReport(instance, 0, instance === 39 ? { have: [7], host: 'other.example' } : {});
    const { peers } = sendReport(1, 0);
    expect(peers).toHaveLength(16);
    expect(peers[0]).toEqual({ host: 'other.example', port: 4001, have: encodeBlocks(7) });
    expect(peers.slice(1).every(({ host }) => /^10\.0\.0\.\d+$/.test(host))).toBe(true);
  });

  it('counts completed instances, even after they leave', () => {
    const { sendReport } = createTrackerHarness(3);
    expect(sendReport(1, 0, { have: ALL })).toMatchObject({ complete: 1, expected: 3 });
    expect(sendReport(1, 300, { have: ALL })).toMatchObject({ complete: 1 });
    // An instance that has all blocks needs no peers.
    expect(sendReport(3, 300, { have: [0] }).peers).toHaveLength(1);
    expect(sendReport(1, 300, { have: ALL }).peers).toEqual([]);
    expect(sendReport(2, 60_000, { have: ALL })).toMatchObject({ complete: 2, peers: [] });
  });

  it('increases the report interval when there are many instances', () => {
    const { sendReport } = createTrackerHarness(4096);
    expect(sendReport(0, 0).pauseS).toBe(0.3);
    for (let instance = 1; instance < 600; instance++) sendReport(instance, 0);
    expect(sendReport(0, 0).pauseS).toBe(2);
  });

  it('limits the number of instances', () => {
    const tracker = createTracker({ blockCount: BLOCKS, expected: 1, random: () => 0.5 });
    const report = (instance: number) =>
      tracker.report({ id: idOf(instance), port: null, host: null, have: encodeBlocks(...ALL), taking: [], avoid: [] }, '10.0.0.1', 0);
    for (let instance = 0; instance < 4096; instance++) expect(report(instance)).not.toBeNull();
    expect(report(4096)).toBeNull();
    expect(report(7)).not.toBeNull();
  });
});

describe('a report', () => {
  const valid = { id: idOf(1), port: 4001, host: null, have: encodeBlocks(3), taking: [2], avoid: ['10.0.0.2:4001'] };

  it('is parsed', () => {
    expect(parseReport(JSON.stringify(valid), BLOCKS)).toEqual(valid);
  });

  it.each([
    ['invalid JSON', '{'],
    ['not an object', '[]'],
    ['an invalid id', JSON.stringify({ ...valid, id: '../x' })],
    ['an invalid port', JSON.stringify({ ...valid, port: 0 })],
    ['a host with a path', JSON.stringify({ ...valid, host: 'a/b' })],
    ['a host with a line break', JSON.stringify({ ...valid, host: 'a\r\nb' })],
    ['too few bits', JSON.stringify({ ...valid, have: '00' })],
    ['too many bits', JSON.stringify({ ...valid, have: '00'.repeat(10_000) })],
    ['too many avoided peers', JSON.stringify({ ...valid, avoid: Array(65).fill('x') })],
    ['an unknown field', JSON.stringify({ ...valid, admin: true })],
  ])('is rejected: %s', (_title, text) => {
    expect(parseReport(text, BLOCKS)).toBeNull();
  });
});

describe('blocks', () => {
  it('cover a bundle of any size exactly, within the block limit', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 4 * 1024 ** 3 }), (sizeBytes) => {
        const blockBytes = blockBytesFor(sizeBytes);
        let nextByte = 0;
        let count = 0;
        for (let range = blockRange({ sizeBytes, blockBytes }, 0); range !== null; range = blockRange({ sizeBytes, blockBytes }, count)) {
          expect(range.start).toBe(nextByte);
          nextByte = range.end + 1;
          count += 1;
        }
        expect(nextByte).toBe(sizeBytes);
        expect(count).toBeLessThanOrEqual(BLOCKS_MAX);
      }),
      cases(50),
    );
    for (const index of [-1, 0.5, Number.NaN, 2 ** 60]) expect(blockRange({ sizeBytes: 10, blockBytes: 4 }, index)).toBeNull();
  });

  it('are encoded as a list with a matching hash', () => {
    const { text, sha256 } = encodeBlockList({ sizeBytes: 5, blockBytes: 4, sha256: ['aa', 'bb'] });
    expect(JSON.parse(text)).toEqual({ sizeBytes: 5, blockBytes: 4, sha256: ['aa', 'bb'] });
    expect(sha256).toBe(createHash('sha256').update(text).digest('hex'));
  });
});
