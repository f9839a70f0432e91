// Tests the map of branches and tags against an ordinary Map.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { IdMap } from '../../../../node/protocols/sip/id-map.ts';
import { createSipIdGenerator } from '../../../../node/protocols/sip/ids.ts';

it('keeps entries of any key while their slots are reused, and lists the oldest first', () => {
  const ids = createSipIdGenerator(createRng(1).float);
  const keys = ['', 'z9hG4bK-1 CANCEL', 'z9hG4bK-2 CANCEL', 'a', ...Array.from({ length: 10_000 }, ids.branch)];
  const map = new IdMap<number>();
  const model = new Map<string, number>();
  for (const each of [map, model]) {
    for (const [index, key] of keys.entries()) each.set(key, index);
    for (const [index, key] of keys.entries()) if (index % 3 === 0) each.delete(key);
    each.delete('absent');
  }
  expect(keys.map((key) => map.get(key))).toEqual(keys.map((key) => model.get(key)));
  expect([map.size, ...map.values()]).toEqual([model.size, ...model.values()]);
  map.clear();
  expect([map.size, ...map.values(), map.get(keys.at(-2) as string)]).toEqual([0, undefined]);
});
