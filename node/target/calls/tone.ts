// The tone for sipMedia 'tone': 400 Hz in G.711, 20 ms per packet. The 160 samples at 8 kHz are exactly eight periods,
// so repeating one payload produces no clicks.

import { encodeG711, type G711Law } from '../../protocols/media/codec/g711.ts';

const PEAK = 8_000;
const samples = Int16Array.from({ length: 160 }, (_, index) => Math.round(PEAK * Math.sin((2 * Math.PI * 400 * index) / 8_000)));
const laws: readonly G711Law[] = ['PCMU', 'PCMA'];

/** Payloads by SDP codec name. Other codecs get no tone. */
export const TONES: ReadonlyMap<string, Uint8Array> = new Map(laws.map((law) => [law, encodeG711(law, samples)]));
