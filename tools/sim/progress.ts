// Models the progress of shards. A shard does one unit of work per millisecond while it runs, and the data of its checkpoint
// is the position that it has reached. The position is compared with the true one in checkers/p4-progress.ts.

import type { Checkpoint } from '../../node/plan/checkpoint.ts';

export const positionOf = ({ data }: Checkpoint): number => (data.byteLength === 0 ? 0 : Buffer.from(data).readDoubleBE());

export function checkpointAt(position: number, atMs: number, isFinal: boolean): Checkpoint {
  const data = new Uint8Array(8);
  new DataView(data.buffer).setFloat64(0, position);
  return { atMs, isFinal, data };
}
