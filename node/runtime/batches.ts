// Splits a sequence into batches, so that no message or write is much larger than its limit.

/** A batch ends with the item that reaches `size`. By default, the size is the number of items. */
export function* batchesOf<Item>(items: Iterable<Item>, size: number, sizeOf = (_item: Item): number => 1): Generator<Item[]> {
  const batch: Item[] = [];
  let total = 0;
  for (const item of items) {
    batch.push(item);
    total += sizeOf(item);
    if (total < size) continue;
    yield batch.splice(0);
    total = 0;
  }
  if (batch.length > 0) yield batch;
}
