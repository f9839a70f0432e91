// Loads the messages of test/golden/h323-peer.txt. Includes an independent TPKT implementation, so that test peers and
// recorders do not use the code under test for framing.

import { readFileSync } from 'node:fs';

export type Layer = 'q931' | 'h245' | 'ras';

export const PEER_MESSAGES: ReadonlyMap<string, { readonly layer: Layer; readonly hex: string }> = new Map(
  readFileSync(new URL('../../golden/h323-peer.txt', import.meta.url), 'utf8')
    .matchAll(/^(q931|h245|ras) (\S+) (\S+)$/gm)
    .map(([, layer, name, hex]) => [name!, { layer: layer as Layer, hex: hex! }]),
);

export const frameTpkt = (bytes: Uint8Array): Buffer => Buffer.from([3, 0, (bytes.length + 4) >> 8, bytes.length + 4, ...bytes]);

/** Returns a function that reassembles TPKT messages from arbitrary chunks. */
export function createTpktReader(onMessage: (bytes: Buffer) => void): (bytes: Uint8Array) => void {
  let rest = Buffer.alloc(0);
  return (bytes) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 4 && rest.length >= rest.readUInt16BE(2)) {
      const message = rest.subarray(4, rest.readUInt16BE(2));
      rest = rest.subarray(4 + message.length);
      onMessage(message);
    }
  };
}
