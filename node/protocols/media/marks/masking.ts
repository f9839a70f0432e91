// Finds audio that would mask the speaker marks of other members: a loud, lasting tone on one of their frequencies, such as
// the usual test tone of 1 kHz. Speech touches these frequencies only briefly.

import { decodeG711 } from '../codec/g711.ts';
import { G722LowBand } from '../codec/g722.ts';
import type { PacketScript } from '../packet-script.ts';
import { MARK_AMPLITUDE, markCodecOf, TONE_COUNT } from './format.ts';
import { BLOCK_SAMPLES, measureTones } from './tone-bank.ts';

/** The tones of five members can add up, and half of a mark's amplitude already hides it. */
const MASKING_AMPLITUDE = MARK_AMPLITUDE / 10;
/** Ten seconds in 20 ms packets. The check runs in a worker that is already sending. */
const PACKETS_MAX = 500;

const resultByScript = new WeakMap<PacketScript, boolean>();

function samplesOf({ codec: name, packets }: PacketScript): Int16Array {
  const codec = markCodecOf(name);
  if (codec === undefined || codec === 'opus') return new Int16Array();
  const bytes = Buffer.concat(packets.slice(0, PACKETS_MAX).map(({ payload }) => payload));
  if (codec !== 'G722') return decodeG711(codec, bytes);
  const decoder = new G722LowBand();
  return Int16Array.from(bytes, (byte) => decoder.decode(byte));
}

function hasLastingTone(samples: Int16Array): boolean {
  const blockCount = Math.floor(samples.length / BLOCK_SAMPLES);
  const amplitudes = new Uint16Array(TONE_COUNT);
  const loudBlocks = new Uint16Array(TONE_COUNT);
  for (let block = 0; block < blockCount; block++) {
    measureTones(samples, block * BLOCK_SAMPLES, amplitudes, 0);
    for (const [tone, amplitude] of amplitudes.entries()) if (amplitude >= MASKING_AMPLITUDE) loudBlocks[tone]!++;
  }
  return loudBlocks.some((count) => count > blockCount / 2);
}

/** Only G.711 and G.722 are examined. */
export function masksMarks(script: PacketScript): boolean {
  const result = resultByScript.get(script) ?? (!script.isPattern && hasLastingTone(samplesOf(script)));
  resultByScript.set(script, result);
  return result;
}
