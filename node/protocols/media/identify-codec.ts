// Identifies the codec of a captured RTP stream. A dynamic payload type says nothing without the call's SDP, which captures
// often lack, so the payloads are compared with the rules of each payload format.

import { bufferOf } from '../../base/byte-source.ts';
import { opusTicks } from './clip/read/opus.ts';
import type { CapturedRtp, CapturedStream } from './codec/pcap-rtp.ts';
import { vp8 } from './codec/video/vp8.ts';

export const DTMF = 'DTMF';

/** RFC 3551, section 6. */
const STATIC_CODECS: Readonly<Record<number, string>> = {
  0: 'PCMU',
  3: 'GSM',
  4: 'G723',
  8: 'PCMA',
  9: 'G722',
  10: 'L16',
  11: 'L16',
  13: 'comfort noise',
  14: 'MPEG audio',
  18: 'G729',
  26: 'JPEG',
  31: 'H261',
  32: 'MPEG video',
  33: 'MPEG-TS',
  34: 'H263',
};

/** Fewer packets can follow a rule by chance. */
const PACKETS_MIN = 4;
const SAMPLE_PACKETS = 1000;
/** Packets that are missing from the capture break a rule for their neighbors. */
const MATCHING_FRACTION_MIN = 0.9;
const VP8_START_CODE = Buffer.of(0x9d, 0x01, 0x2a);
/** Slices, parameter sets, delimiters and prefixes, STAP-A and FU-A (RFC 6184, 5.2). */
const H264_TYPES = [1, 5, 6, 7, 8, 9, 14, 24, 28];
const H264_FILLER = 12;

/** `stepTicks` is the increase of the timestamp since `previous`, so it is 0 within a video frame. */
type PayloadRule = (payload: Uint8Array, stepTicks: number, previous: Uint8Array) => boolean;

const constantRate =
  (ticksPerByte: number): PayloadRule =>
  (_payload, stepTicks, { length }) =>
    stepTicks === length * ticksPerByte;

/** These can confirm a codec, but cannot tell it from others of the same bit rate. */
const SIZE_RULES: Readonly<Record<string, PayloadRule>> = {
  PCMU: constantRate(1),
  PCMA: constantRate(1),
  G722: constantRate(1),
  G7221: constantRate(4),
  // A silence descriptor of 2 bytes precedes a pause (RFC 3551, 4.5.6).
  G729: (_payload, stepTicks, { length }) => stepTicks === 8 * length || length === 2 || length === 12,
};

const FORMAT_RULES: Readonly<Record<string, PayloadRule>> = {
  // RFC 4733, 2.3.
  [DTMF]: (payload) => payload.length === 4 && (payload[0] as number) <= 16,
  // A packet states its duration (RFC 6716, 3.1), and DTX omits up to 400 ms after it.
  opus: (_payload, stepTicks, previous) => stepTicks === opusTicks(previous) || stepTicks === 19_200 || stepTicks === 20_160,
  // The forbidden bit and the layer are 0, and the temporal ID is not (RFC 7798, 1.1.4).
  H265: ([first = 0, second = 0]) => (first & 0x81) === 0 && second >= 1 && second <= 4,
  H264: ([first = 0], stepTicks) =>
    first < 0x80 && (H264_TYPES.includes(first & 0x1f) || ((first & 0x1f) === H264_FILLER && stepTicks === 0)),
  // Only a frame's first packet starts partition 0 (RFC 7741, 4.2), and a keyframe has a start code.
  VP8(payload, stepTicks) {
    const [first = 0] = payload;
    if ((first & 0x48) !== 0 || ((first & 0x17) === 0x10) !== (stepTicks !== 0)) return false;
    return vp8.keyHeight(payload, 0, payload.length) < 0 || bufferOf(payload).includes(VP8_START_CODE);
  },
  // The B bit follows the E bit, between frames or between the layers of a numbered picture (RFC 9628, 4.2).
  VP9([first = 0], stepTicks, [previous = 0]) {
    const isStart = (first & 0x08) !== 0;
    return isStart === ((previous & 0x04) !== 0) && (stepTicks === 0 ? !isStart || first >= 0x80 : isStart);
  },
  // In the aggregation header, the reserved bits are 0 and Z follows Y. An OBU header comes after the optional length.
  AV1(payload, stepTicks, [previous = 0]) {
    const [first = 0, second = 0] = payload;
    const isContinuation = first >= 0x80;
    if ((first & 0x07) !== 0 || isContinuation !== ((previous & 0x40) !== 0)) return false;
    const lengthBytes = (first & 0x30) === 0x10 ? 0 : 1 + (second >> 7);
    const obuHeader = payload[1 + lengthBytes] ?? 0;
    return isContinuation ? stepTicks === 0 : (obuHeader & 0x81) === 0 && obuHeader >> 3 !== 0;
  },
};

/** Returns whether the payloads follow the codec's payload format, or undefined if that cannot be told. */
export function followsFormat({ packets }: CapturedStream, codec: string): boolean | undefined {
  const rule = FORMAT_RULES[codec] ?? SIZE_RULES[codec];
  const sample = packets.slice(0, SAMPLE_PACKETS).filter(({ payload }) => payload.length > 0);
  if (rule === undefined || sample.length < PACKETS_MIN) return undefined;
  const matching = sample.slice(1).filter(({ payload, ticks }, index) => {
    const previous = sample[index] as CapturedRtp;
    return rule(payload, ticks - previous.ticks, previous.payload);
  });
  return matching.length >= MATCHING_FRACTION_MIN * (sample.length - 1);
}

/** Returns undefined for an unknown codec or encrypted payloads. If several video formats match, `expected` wins. */
export function identifyCodec(stream: CapturedStream, expected = DTMF): string | undefined {
  return (
    STATIC_CODECS[stream.payloadType] ??
    [DTMF, 'opus', expected, ...Object.keys(FORMAT_RULES)].find((codec) => followsFormat(stream, codec))
  );
}

export const hasConstantRate = (codec: string): boolean => codec in SIZE_RULES;
