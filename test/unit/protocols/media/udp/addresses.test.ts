// Tests the address table over a long run: unreferenced addresses are evicted, and referenced ones keep their identity.

import { expect, it } from 'vitest';
import { createGcTrigger } from '../../../../../node/base/gc-trigger.ts';
import { createAddressTable } from '../../../../../node/protocols/media/udp/addresses.ts';
import { until } from '../../../../support/until.ts';

it('a full table reuses the slots of unreferenced addresses', async () => {
  const table = createAddressTable({ addressesMax: 1_000, lastingMax: 0 });
  const reused: number[] = [];
  table.onReuse((index) => reused.push(index));
  const ports = Array.from({ length: 500 }, (_, index) => index + 1);
  const held = ports.map((port) => {
    table.intern('10.0.0.1', port);
    return table.intern('10.0.0.2', port);
  });
  expect(() => table.intern('::1', 1)).toThrow(RangeError);
  await until('the unreferenced addresses are collected', () => {
    createGcTrigger('major', 0).addGarbage(0);
    return ports.every((port) => table.lookUp('10.0.0.1', port) === -1);
  });
  expect(held.filter((address) => table.intern(address.host, address.port) !== address)).toEqual([]);
  const later = ports.map((port) => table.intern('::1', port));
  expect(later).toEqual(ports.map((port, position) => ({ host: '::1', port, family: 6, index: reused[position] })));
  expect(new Set([...held, ...later].map(({ index }) => index)).size).toBe(1_000);
  expect(() => table.intern('::2', 1)).toThrow(RangeError);
});
