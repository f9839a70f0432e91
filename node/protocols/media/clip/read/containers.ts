// Recognizes a media file by its content, and reads the two formats that the container library lacks: IVF and Annex B. The
// library reads a truncated file as far as it goes, so the outer structure of its formats is verified here.

import { ok, type Result } from '../../../../base/errors.ts';
import { CAPTURE_FORMAT, containerOf } from '../../file-format.ts';
import type { ClipKind } from '../types.ts';
import { readAnnexB } from './h264.ts';
import { damaged, FRAME_COUNT_MAX, missing, TOO_LONG, TRUNCATED, type Track, type TrackPacket, unsupported } from './track.ts';

/** Reads a track of an MP4, Matroska or Ogg file. */
export type Demuxer = (bytes: Uint8Array, kind: ClipKind) => Result<Track>;

export interface TrackRequest {
  readonly kind: ClipKind;
  readonly framesPerSecond?: number | undefined;
}

export const noTrack = (kind: ClipKind): Result<never> => missing(`has no ${kind} track`);

const IVF_HEADER_BYTES = 32;
const IVF_FRAME_HEADER_BYTES = 12;
const IVF_CODECS: ReadonlyMap<string, string> = new Map([
  ['VP80', 'VP8'],
  ['VP90', 'VP9'],
  ['AV01', 'AV1'],
]);

function readIvf(bytes: Buffer): Result<Track> {
  if (bytes.length < IVF_HEADER_BYTES) return TRUNCATED;
  const fourcc = bytes.toString('latin1', 8, 12);
  const secondsPerUnit = bytes.readUInt32LE(20) / bytes.readUInt32LE(16);
  if (!(secondsPerUnit > 0 && secondsPerUnit < Infinity)) return damaged('has no valid time base');
  const packets: TrackPacket[] = [];
  for (let at = IVF_HEADER_BYTES; at < bytes.length;) {
    const start = at + IVF_FRAME_HEADER_BYTES;
    const end = start > bytes.length ? start : start + bytes.readUInt32LE(at);
    if (end > bytes.length) return TRUNCATED;
    const seconds = Number(bytes.readBigInt64LE(at + 4)) * secondsPerUnit;
    if (packets.push({ data: bytes.subarray(start, end), seconds }) > FRAME_COUNT_MAX) return TOO_LONG;
    at = end;
  }
  return ok({ codec: IVF_CODECS.get(fourcc) ?? fourcc, packets });
}

/** Walks the top-level boxes (ISO/IEC 14496-12, 4.2). */
function checkMp4(bytes: Buffer): Result<null> {
  let hasIndex = false;
  let isCut = false;
  for (let at = 0, size = 0; at + 8 <= bytes.length; at += size) {
    const type = bytes.toString('latin1', at + 4, at + 8);
    size = bytes.readUInt32BE(at) || bytes.length - at;
    if (size === 1) size = at + 16 > bytes.length ? Infinity : Number(bytes.readBigUInt64BE(at + 8));
    if (size < 8) break;
    // Some cameras append data that is not a box.
    isCut = at + size > bytes.length && ['moov', 'moof', 'mdat'].includes(type);
    hasIndex ||= type === 'moov' && !isCut;
  }
  if (!hasIndex) return missing('is truncated or is only a segment: it has no index (moov box)');
  return isCut ? TRUNCATED : ok(null);
}

/** Compares the sizes of the EBML header and the segment with the file's (RFC 8794, 6). A live recording states no size. */
function checkMatroska(bytes: Buffer): Result<null> {
  let at = 0;
  for (let element = 0; element < 2; element++) {
    const first = bytes[at + 4] ?? 0;
    const width = Math.clz32(first) - 23;
    const digits = [first & (0xff >> width), ...bytes.subarray(at + 5, at + 4 + width)];
    if (digits.every((digit, index) => digit === (index === 0 ? 0xff >> width : 0xff))) break;
    at += 4 + width + digits.reduce((size, digit) => size * 256 + digit);
  }
  return at > bytes.length ? TRUNCATED : ok(null);
}

const OGG_HEADER_BYTES = 27;

/** Walks the pages (RFC 3533, 6). */
function checkOgg(bytes: Buffer, kind: ClipKind): Result<null> {
  let at = 0;
  while (bytes.toString('latin1', at, at + 4) === 'OggS') {
    const bodyAt = at + OGG_HEADER_BYTES + (bytes[at + OGG_HEADER_BYTES - 1] ?? 0);
    const codec = /^(?:\x80(theora)|O(VP8)0)/.exec(bytes.toString('latin1', bodyAt, bodyAt + 7));
    if (codec && kind === 'video') return unsupported(`has ${codec[2] ?? 'Theora'} video in Ogg, from which only Opus audio can be sent`);
    at = bytes.subarray(at + OGG_HEADER_BYTES, bodyAt).reduce((end, size) => end + size, bodyAt);
  }
  return at > bytes.length ? TRUNCATED : ok(null);
}

/** The patterns in this file match the first bytes in hexadecimal, or as Latin-1 text. */
const H265_START = /^(00)+0001(40|42|46|4e)01/;
const ANNEX_B_START = /^(00)+0001[0-7]/;
const AUDIO_FRAME_STARTS: readonly (readonly [RegExp, string])[] = [
  [/^\xff[\xf0\xf1\xf8\xf9]/, 'an AAC file'],
  [/^(ID3|\xff[\xe2\xe3\xf2\xf3\xfa\xfb])/, 'an MP3 file'],
];

export function readTrack(bytes: Buffer, { kind, framesPerSecond }: TrackRequest, demux: Demuxer): Result<Track> {
  const text = bytes.toString('latin1', 0, 200);
  const hex = bytes.toString('hex', 0, 200);
  const demuxIf = (check: Result<null>): Result<Track> => (check.ok ? demux(bytes, kind) : check);
  if (bytes.length === 0) return missing('is empty');
  if (text.startsWith('version https://git-lfs')) return missing('is a Git LFS pointer, whose content `git lfs pull` fetches');
  if (/^.{4}(ftyp|styp|moov|moof|mdat|wide|free)/s.test(text)) return demuxIf(checkMp4(bytes));
  if (hex.startsWith('1a45dfa3')) return demuxIf(checkMatroska(bytes));
  if (text.startsWith('OggS')) return demuxIf(checkOgg(bytes, kind));
  if (text.startsWith('DKIF')) return kind === 'video' ? readIvf(bytes) : noTrack(kind);
  if (H265_START.test(hex)) return kind === 'video' ? ok({ codec: 'H.265', packets: [] }) : noTrack(kind);
  if (ANNEX_B_START.test(hex)) return kind === 'video' ? readAnnexB(bytes, framesPerSecond) : noTrack(kind);
  const other = containerOf(bytes) ?? AUDIO_FRAME_STARTS.find(([pattern]) => pattern.test(text))?.[1];
  if (other === CAPTURE_FORMAT) return missing(`is ${other}, which sip, h323 and rtp replay with the key pcap`);
  return unsupported(`is ${other === undefined ? '' : `${other}, and `}not an MP4, WebM, Ogg, IVF or Annex B file`);
}
