// Encodes DTMF digits as in-band tones (ITU-T Q.23) in G.711, for gateways that listen to the audio.

import { assert } from '../../../base/assert.ts';
import { type DtmfPacket, type DtmfTiming, isDtmfDigits } from './dtmf.ts';
import { encodeG711, type G711Law } from './g711.ts';

const KEYPAD = '123A456B789C*0#D';
const ROWS_HZ = [697, 770, 852, 941];
const COLUMNS_HZ = [1209, 1336, 1477, 1633];
/** About -10 dBm0 for each of the two tones. */
const AMPLITUDE = 7200;

/** Returns the packets in send order, with silence after each digit. `digits` must satisfy `isDtmfDigits`. */
export function dtmfTonePackets(digits: string, law: G711Law, { clockRateHz, durationMs, gapMs, ptimeMs }: DtmfTiming): DtmfPacket[] {
  assert(isDtmfDigits(digits), `invalid DTMF digits: ${digits}`);
  const samplesIn = (ms: number): number => Math.round((ms * clockRateHz) / 1000);
  const packetSamples = samplesIn(ptimeMs);
  const digitSamples = samplesIn(durationMs + gapMs);
  const toneSamples = samplesIn(durationMs);
  const packetCount = Math.ceil((digits.length * digitSamples) / packetSamples);
  const samples = new Int16Array(packetCount * packetSamples);
  for (const [position, digit] of [...digits.toUpperCase()].entries()) {
    const key = KEYPAD.indexOf(digit);
    const rowHz = ROWS_HZ[Math.floor(key / COLUMNS_HZ.length)] as number;
    const columnHz = COLUMNS_HZ[key % COLUMNS_HZ.length] as number;
    for (let index = 0; index < toneSamples; index++) {
      const radiansPerHz = (2 * Math.PI * index) / clockRateHz;
      samples[position * digitSamples + index] = AMPLITUDE * (Math.sin(rowHz * radiansPerHz) + Math.sin(columnHz * radiansPerHz));
    }
  }
  const encoded = encodeG711(law, samples);
  return Array.from({ length: packetCount }, (_, index) => ({
    offsetMs: index * ptimeMs,
    timestampOffset: index * packetSamples,
    marker: index === 0,
    payload: encoded.subarray(index * packetSamples, (index + 1) * packetSamples),
  }));
}
