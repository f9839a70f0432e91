// Names the format of a media file. Raw codec frames have no signature, so any other file would be sent as noise unless it
// is recognized here.

import { posix } from 'node:path';
import { bufferOf } from '../../base/byte-source.ts';
import type { TelephonyCodec } from './stream-options.ts';

/** They match the first bytes as Latin-1 text. A shorter signature could occur in real frames. */
const SIGNATURES: readonly (readonly [RegExp, string])[] = [
  [/^RIFF.{4}AVI /s, 'an AVI file'],
  [/^RIF[FX]/, 'a WAV file'],
  [/^(RF64|BW64|riff)/, 'a 64-bit WAV file'],
  [/^FORM.{4}AIF/s, 'an AIFF file'],
  [/^caff/, 'a CAF file'],
  [/^\.snd/, 'an AU file'],
  [/^#!AMR/, 'an AMR file'],
  [/^ID3[^ -\xff]/, 'an MP3 file'],
  [/^fLaC/, 'a FLAC file'],
  [/^OggS/, 'an Ogg file'],
  [/^.{4}(ftyp|moov|mdat)/s, 'an MP4 file'],
  [/^.E\xdf\xa3/s, 'a Matroska file'],
  [/^0&\xb2u/, 'a Windows Media file'],
  [/^FLV[^ -\xff]/, 'an FLV file'],
  [/^(G.{187}){4}/s, 'an MPEG transport stream'],
  [/^DKIF/, 'an IVF file'],
  [/^version https:\/\/git-lfs/, 'a Git LFS pointer'],
  [/^<(!doctype|html|\?xml)/i, 'an HTML or XML file'],
];
const SIGNATURE_BYTES_MAX = 1024;

export const CAPTURE_FORMAT = 'a packet capture';
/** pcap in both byte orders and time resolutions, pcapng, and gzip, in hexadecimal. */
const CAPTURE_START = /^(a1b2(c3d4|3c4d)|(d4c3|4d3c)b2a1|0a0d0d0a|1f8b080[08])/;

/** The extensions of Asterisk, FreeSWITCH, SoX and ffmpeg. */
const RAW_EXTENSIONS: readonly (readonly [RegExp, TelephonyCodec])[] = [
  [/\.(ulaw|mulaw|ulw|ul|mu|pcmu|g711u)$/i, 'PCMU'],
  [/\.(alaw|alw|al|pcma|g711a)$/i, 'PCMA'],
  [/\.g?722$/i, 'G722'],
  [/\.g729a?$/i, 'G729'],
];
/** These formats can begin with a frame, whose header is too short to be a signature. */
const OTHER_EXTENSIONS = /\.(mp[23]|aac|ac3|gsm|ilbc|g72[36]|sln\d*|h26[45])$/i;

/** Returns the format that the content shows, as in "a WAV file". */
export function containerOf(bytes: Uint8Array): string | undefined {
  const buffer = bufferOf(bytes);
  if (CAPTURE_START.test(buffer.toString('hex', 0, 4))) return CAPTURE_FORMAT;
  const start = buffer.toString('latin1', 0, SIGNATURE_BYTES_MAX);
  return SIGNATURES.find(([pattern]) => pattern.test(start))?.[1];
}

export const rawCodecOf = (file: string): TelephonyCodec | undefined => RAW_EXTENSIONS.find(([pattern]) => pattern.test(file))?.[1];

/** Returns the file's format if its content or its name shows that it is not raw frames of `codec`. */
export function foreignFormatOf(file: string, bytes: Uint8Array, codec: TelephonyCodec): string | undefined {
  const container = containerOf(bytes);
  if (container !== undefined) return container;
  const rawCodec = rawCodecOf(file) ?? codec;
  if (rawCodec !== codec) return `raw ${rawCodec}`;
  return OTHER_EXTENSIONS.test(file) ? `in the ${posix.extname(file).slice(1).toUpperCase()} format` : undefined;
}
