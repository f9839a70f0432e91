// Tests that the delivery codec rejects malformed messages, and that the batch log survives a restart and a torn write.

import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { decodeBatch, decodeDelivery, encodeDelivery } from '../../../../node/core/codec/delivery-codec.ts';
import { DELIVERY_LIMITS, type DeliveryMessage, type WindowBatch, type WindowsMessage } from '../../../../node/core/delivery/messages.ts';
import { openBatchLog } from '../../../../node/runtime/statistics/batch-log.ts';

const frame = (number: number) => ({ number, payload: new Uint8Array(40).fill(number), proof: new Uint8Array(64).fill(7) });
const signature = new Uint8Array(64).fill(9);
const batch = (origin: string, seq: number): WindowBatch => ({ origin, seq, groups: [[{ node: 'a', frame: frame(seq) }]], signature });
const windows: WindowsMessage = { type: 'windows', serial: 7, last: 3, isFirstOffer: true, frames: [frame(2), frame(3)] };
const messages: DeliveryMessage[] = [
  windows,
  { type: 'ack', serial: 7, upTo: 1, missing: [{ first: 2, last: 3 }], credit: 2 },
  { type: 'progress', origin: 'v/1', have: { 'v/1': 2 }, want: ['w/1'], request: 2 ** 32, serving: 0, sent: {}, unmergeable: ['a'] },
  { type: 'batches', batches: [batch('v/1', 1), batch('v/1', 2)] },
];

describe('the delivery codec', () => {
  it.each(messages)('round-trips $type and never throws on corrupted input', (message) => {
    const bytes = encodeDelivery(message);
    expect(decodeDelivery(new Uint8Array(bytes))).toEqual(message);
    expect(decodeDelivery(bytes.subarray(0, -1))).toBeNull();
    expect(decodeDelivery(Uint8Array.of(...bytes, 0))).toBeNull();
    const rng = createRng(1);
    for (let round = 0; round < 500; round++) {
      expect(() => decodeDelivery(bytes.with(rng.below(bytes.length), rng.below(256)))).not.toThrow();
    }
  });

  it.each<[string, DeliveryMessage]>([
    ['window number 0', { ...windows, frames: [frame(0)] }],
    ['a fractional number', { ...windows, frames: [frame(1.5)] }],
    ['a window beyond the spool', { ...windows, frames: [frame(4)] }],
    ['too many windows', { ...windows, frames: new Array(DELIVERY_LIMITS.framesPerMessageMax + 1).fill(frame(1)) }],
    ['a reversed range', { type: 'ack', serial: 1, upTo: 0, missing: [{ first: 3, last: 2 }], credit: 1 }],
    ['unlimited credit', { type: 'ack', serial: 1, upTo: 0, missing: [], credit: 1e9 }],
    [
      'a window twice in a group',
      { type: 'batches', batches: [{ ...batch('v/1', 1), groups: [batch('v/1', 1).groups.flatMap((group) => [...group, ...group])] }] },
    ],
    ['an empty batch', { type: 'batches', batches: [{ origin: 'v/1', seq: 1, groups: [], signature }] }],
  ])('rejects %s', (_name, message) => {
    expect(decodeDelivery(encodeDelivery(message))).toBeNull();
  });
});

describe('the batch log', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-batches-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const written = [batch('v/1', 1), batch('w/1', 1), batch('v/1', 2)];

  async function append(path: string, batches: readonly WindowBatch[]): Promise<WindowBatch[]> {
    const replayed: WindowBatch[] = [];
    const log = openBatchLog(path, (stored) => replayed.push(stored));
    await log.append(batches);
    log.close();
    return replayed;
  }

  it('replays its batches in order and reads them by origin', async () => {
    const path = join(folder, 'whole');
    await append(path, written);
    expect(await append(path, [])).toEqual(written);
    const log = openBatchLog(path, () => {});
    expect(log.read('v/1', 1, 2).map(decodeBatch)).toEqual([written[0], written[2]]);
    log.close();
  });

  it.each<[string, (path: string) => void]>([
    ['a torn tail', (path) => truncateSync(path, statSync(path).size - 5)],
    ['a flipped byte', (path) => writeFileSync(path, readFileSync(path).with(-3, 0xff))],
  ])('truncates %s and continues after the last complete batch', async (name, damage) => {
    const path = join(folder, name);
    await append(path, written);
    damage(path);
    expect(await append(path, [batch('v/2', 1)])).toEqual(written.slice(0, 2));
    expect(await append(path, [])).toEqual([...written.slice(0, 2), batch('v/2', 1)]);
  });
});
