// Tests how stream options become codecs, packet scripts, rates and validation problems. No option may produce packets
// that cannot be sent.

import { describe, expect, it } from 'vitest';
import { ok } from '../../../../node/base/errors.ts';
import { scriptBitsPerSecond } from '../../../../node/protocols/media/packet-script.ts';
import { audioSchema, type StreamOptions, videoSchema } from '../../../../node/protocols/media/stream-options.ts';
import {
  checkStream,
  codecsOf,
  createScriptSelector,
  type GeneratedOptions,
  scriptsOf,
  sdpCodecsOf,
  streamPacketsPerSecond,
} from '../../../../node/protocols/media/stream-scripts.ts';

const audio = (options: object): GeneratedOptions => audioSchema.parse(options) as GeneratedOptions;
const video = (options: object): GeneratedOptions => videoSchema.parse(options) as GeneratedOptions;
const noFiles = (path: string): Uint8Array => {
  throw new Error(`unexpected file ${path}`);
};
const allFilesExist = { fileExists: () => true, read: () => ok(wavOf(800)) };

/** 8 kHz, mono, 16 bits. */
function wavOf(samples: number): Uint8Array {
  const bytes = Buffer.alloc(44 + 2 * samples);
  bytes.write('RIFF\0\0\0\0WAVEfmt ', 'latin1');
  bytes.writeUInt32LE(16, 16);
  bytes.writeUInt16LE(1, 20);
  bytes.writeUInt16LE(1, 22);
  bytes.writeUInt32LE(8000, 24);
  bytes.writeUInt16LE(16, 34);
  bytes.write('data', 36, 'latin1');
  bytes.writeUInt32LE(2 * samples, 40);
  return bytes;
}

describe('codecs', () => {
  it.each([
    ['audio-80k', [['PCMU', 0, 8000]]],
    ['video-150k', [['VP8', 96, 90_000]]],
    [video({ codec: 'H264' }), [['H264', 97, 90_000]]],
    [
      audio({ codec: 'opus', accept: ['PCMA', 'opus', 'PCMU'] }),
      [
        ['opus', 111, 48_000],
        ['PCMA', 8, 8000],
        ['PCMU', 0, 8000],
      ],
    ],
  ] as const)('of %j', (streamOptions, expected) => {
    expect(codecsOf(streamOptions).map(({ name, payloadType, clockRateHz }) => [name, payloadType, clockRateHz])).toEqual(expected);
  });

  it('include the parameters that receivers need', () => {
    expect(codecsOf(audio({ codec: 'opus' }))[0]?.channels).toBe(2);
    expect(sdpCodecsOf(video({ codec: 'H264' })).map(({ payloadType, fmtp }) => `${payloadType} ${fmtp}`)).toEqual([
      '97 packetization-mode=1;profile-level-id=42e01f',
      '100 packetization-mode=0;profile-level-id=42e01f',
    ]);
  });
});

describe('scripts', () => {
  it('exist for every codec, keyed by upper-case name, with the configured packet time and bit rate', () => {
    const scripts = scriptsOf(audio({ codec: 'opus', accept: ['PCMU'], packetTime: '40ms', bitrate: '24k' }), noFiles);
    expect([...scripts].map(([name, { codec, cycleMs, packets }]) => [name, codec, cycleMs, packets[0]?.payload.length])).toEqual([
      ['OPUS', 'opus', 40, 120],
      ['PCMU', 'PCMU', 40, 320],
    ]);
  });

  it('for video match the bit rate on the wire', () => {
    const script = scriptsOf(video({ codec: 'H264', bitrate: '1.5M', framesPerSecond: 30, keyframeEvery: '1s' }), noFiles).get('H264');
    expect(script && scriptBitsPerSecond(script) / 1.5e6).toBeCloseTo(1, 2);
    expect(script?.cycleMs).toBe(1000);
  });

  it('play a WAV in every G.711 codec', () => {
    const scripts = scriptsOf(audio({ codec: 'PCMA', accept: ['PCMU'], file: 'talk.wav' }), (path) => {
      expect(path).toBe('talk.wav');
      return wavOf(400);
    });
    expect([...scripts].map(([name, { packets }]) => [name, packets.length])).toEqual([
      ['PCMA', 3],
      ['PCMU', 3],
    ]);
  });

  it('play raw frames for codecs without a built-in encoder', () => {
    const files: Record<string, Uint8Array> = { 'a.g722': new Uint8Array(500), 'a.g729': new Uint8Array(65) };
    const packets = (['G722', 'G729'] as const).map((codec) => {
      const [script] = scriptsOf(audio({ codec, file: `a.${codec.toLowerCase()}` }), (path) => files[path] as Uint8Array).values();
      return script?.packets.map(({ timestamp, payload }) => [timestamp, payload.length]);
    });
    expect(packets).toEqual([
      [
        [0, 160],
        [160, 160],
        [320, 160],
      ],
      [
        [0, 20],
        [160, 20],
        [320, 20],
      ],
    ]);
  });

  it("use the peer's requested packet time where possible", () => {
    const packetOf = (streamOptions: GeneratedOptions, codec: string, requestedMs: number | null) => {
      const script = createScriptSelector(streamOptions, () => wavOf(800))(codec, requestedMs);
      return [script?.codec, script && script.cycleMs / script.packets.length, script?.packets[0]?.payload.length];
    };
    expect(packetOf('audio-80k', 'pcmu', null)).toEqual(['PCMU', 20, 160]);
    expect(packetOf('audio-80k', 'pcmu', 40)).toEqual(['PCMU', 40, 320]);
    expect(packetOf('audio-80k', 'pcmu', 1000)).toEqual(['PCMU', 20, 160]);
    expect(packetOf(audio({ accept: ['G729'] }), 'G729', 30)).toEqual(['G729', 30, 30]);
    expect(packetOf(audio({ file: 'a.wav' }), 'PCMU', 50)).toEqual(['PCMU', 50, 400]);
    expect(packetOf('video-150k', 'VP8', 40)[0]).toBe('VP8');
  });

  it.each([{ file: 'talk.wav' }, { pcap: 'talk.wav' }])('name the unreadable file: %j', (source) => {
    expect(() => scriptsOf(audio(source), () => new Uint8Array(9))).toThrow(/^talk\.wav: .+ \(not-(wav|pcap)\)$/);
  });
});

it.each([
  [false, 0],
  ['audio-80k', 50],
  [audio({ packetTime: '10ms' }), 100],
  [audio({ pcap: 'call.pcap' }), 50],
] as const)('%j is %d packets per second', (streamOptions, expected) => {
  expect(streamPacketsPerSecond(streamOptions)).toBe(expected);
});

it('counts video packets from the script', () => {
  const streamOptions = video({ bitrate: '1M' });
  const [script] = scriptsOf(streamOptions, noFiles).values();
  expect(streamPacketsPerSecond(streamOptions)).toBe((script?.packets.length ?? Number.NaN) / 2);
});

describe('validation problems', () => {
  it('name the missing file and its key', () => {
    expect(checkStream(audio({ file: 'a.wav' }), 'media.audio', { ...allFilesExist, fileExists: (path) => path !== 'a.wav' })).toEqual([
      {
        code: 'QUILT_MEDIA_FILE',
        message: 'file not found: a.wav',
        key: 'media.audio.file',
        hint: 'paths are relative to the scenario file',
      },
    ]);
    expect(checkStream(video({ pcap: 'v.pcap' }), 'media.video', { ...allFilesExist, fileExists: () => false })).toMatchObject([
      { key: 'media.video.pcap' },
    ]);
  });

  it.each([
    ['file', audio({ codec: 'opus', file: 'a.wav' })],
    ['file', audio({ codec: 'PCMU', accept: ['opus'], file: 'a.wav' })],
    ['file', audio({ codec: 'G722', accept: ['PCMU'], file: 'a.g722' })],
    ['pcap', audio({ file: 'a.wav', pcap: 'a.pcap' })],
    ['packetTime', audio({ codec: 'G729', packetTime: '25ms' })],
    ['packetTime', audio({ codec: 'opus', packetTime: '15ms' })],
    ['packetTime', audio({ codec: 'opus', packetTime: '130ms' })],
    ['packetTime', audio({ packetTime: '183ms' })],
    ['packetTime', audio({ packetTime: '0ms' })],
    ['bitrate', audio({ codec: 'opus', bitrate: '600k' })],
    ['bitrate', video({ bitrate: '20k', framesPerSecond: 120 })],
  ])('report %s for %j', (name, streamOptions) => {
    expect(checkStream(streamOptions, 'k', allFilesExist).map(({ key }) => key)).toEqual([`k.${name}`]);
  });

  it.each([
    false,
    'audio-80k',
    'video-150k',
    audio({ packetTime: '175ms' }),
    audio({ codec: 'opus', packetTime: '120ms' }),
    audio({ file: 'a.wav', accept: ['PCMA'] }),
    video({ codec: 'H264', bitrate: '20k' }),
  ] as StreamOptions[])('report nothing for %j', (streamOptions) => {
    expect(checkStream(streamOptions, 'k', allFilesExist)).toEqual([]);
  });

  it('report unplayable files before the run', () => {
    const facts = { ...allFilesExist, read: () => ok(Buffer.from('ID3 song')) };
    expect(checkStream(audio({ file: 'a.wav' }), 'k', facts)).toMatchObject([{ key: 'k.file', message: expect.stringContaining('a.wav') }]);
    expect(checkStream(video({ pcap: 'v.pcap', bitrate: '20k', framesPerSecond: 120 }), 'k', facts)).toMatchObject([{ key: 'k.pcap' }]);
  });
});
