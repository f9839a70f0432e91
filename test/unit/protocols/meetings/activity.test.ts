// The reports between workers stay small, and malformed ones are rejected.

import { deflateRawSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { decodeReport, encodeReport, firstMemberId } from '../../../../node/protocols/meetings/activity.ts';
import { ActivityRelay, activityBatchMs } from '../../../../node/runtime/activity-relay.ts';

it('reports 2,000 members in less than 500 bytes', () => {
  const members = Array.from({ length: 2000 }, (_, index) => firstMemberId(3, 7 + index * 40));
  const report = { slot: 9, members, flags: members.map(() => 3), marks: [], suspects: [] };
  const bytes = encodeReport(report);
  expect(bytes.length).toBeLessThan(500);
  expect(decodeReport(bytes)).toEqual(report);
});

it('rejects malformed and oversized reports', () => {
  const valid = JSON.stringify({ slot: 1, members: [1], flags: [], marks: [], suspects: [] });
  for (const text of ['null', valid.replace('[1]', '["1"]'), valid.padEnd(2 ** 21)]) expect(decodeReport(deflateRawSync(text))).toBeNull();
  expect(decodeReport(Uint8Array.of(1, 2, 3))).toBeNull();
});

it('sends the reports of all workers in one message, and at most 50 messages per second in a swarm', () => {
  const timers: (() => void)[] = [];
  const published: Uint8Array[] = [];
  const shared: (readonly Uint8Array[])[] = [];
  const after = (_ms: number, callback: () => void): (() => void) => {
    timers.push(callback);
    return () => {};
  };
  const relay = new ActivityRelay({
    clock: { after },
    batchMs: 50,
    publish: (bytes) => published.push(bytes),
    toWorkers: (reports) => shared.push(reports),
  });
  const reports = [Uint8Array.of(1), Uint8Array.of(2)];
  for (const report of reports) relay.fromWorker(report);
  for (const fire of timers) fire();
  expect([...published, Uint8Array.of(0xff), Uint8Array.of(1)].map((bytes) => relay.fromNode(bytes))).toEqual([true, false, false]);
  expect(shared).toEqual([reports, reports]);
  for (const nodes of [2, 50, 1000]) expect((nodes * 1000) / activityBatchMs(nodes)).toBeLessThanOrEqual(50);
});
