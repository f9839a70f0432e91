// A clip is one track of encoded video or audio that endpoints send in a loop. The operator's machine extracts it from a
// media file (resolve.ts), and workers read it from the run's bundle (load.ts).

export const CLIP_VIDEO_CODECS = ['H264', 'VP8', 'VP9', 'AV1'] as const;
export type ClipVideoCodec = (typeof CLIP_VIDEO_CODECS)[number];
export type ClipCodec = ClipVideoCodec | 'opus';
export type ClipKind = 'video' | 'audio';

/** The RTP clock rates. */
export const CLIP_CLOCK_HZ = { video: 90_000, audio: 48_000 } as const;

export interface ClipFrame {
  /**
   * - H264: an access unit in Annex B with 4-byte start codes, and no delimiter or filler. A key frame begins with the SPS and PPS.
   * - VP8: one frame, which may be hidden.
   * - VP9: one shown frame, or a superframe with its index that ends with one.
   * - AV1: a temporal unit of OBUs with size fields, and no temporal delimiter or padding. A key frame has a sequence header.
   * - opus: one packet.
   */
  readonly data: Uint8Array;
  /** A decoder can start here. True for every Opus packet. */
  readonly isKey: boolean;
  /** The RTP timestamp, relative to the first frame. It increases strictly, but not always in equal steps. */
  readonly ticks: number;
}

export interface ClipInfo {
  readonly codec: ClipCodec;
  /** In pixels, of the first key frame. Both are 0 for audio. */
  readonly width: number;
  readonly height: number;
  readonly clockRateHz: number;
  /** The duration of one loop, which is the timestamp of the first frame of the next. */
  readonly cycleTicks: number;
  readonly frameCount: number;
  /** The mean rate. For audio, this counts packets. */
  readonly framesPerSecond: number;
  /** The mean bit rate of the frames, without RTP overhead. */
  readonly rateBps: number;
  readonly frameBytesMax: number;
  /** The longest time from a key frame to the next, including the step into the next loop. */
  readonly keyIntervalMsMax: number;
  /** H264 only: the six hexadecimal digits of RFC 6184, 8.1, from the SPS. */
  readonly profileLevelId?: string;
}

export interface Clip extends ClipInfo {
  /** In decoding order, which is also the order of display. The first is a key frame. */
  readonly frames: readonly ClipFrame[];
  /** Its groups of pictures are the colors of visual marks (visual-marks.ts). */
  readonly isMarked?: boolean | undefined;
}

/** Stands for a clip in the resolved options, and is the same on every machine. */
export interface ClipSummary extends ClipInfo {
  /** The file as the scenario names it. */
  readonly file: string;
  /** The name of the derived file. */
  readonly name: string;
  /** SHA-256 of the derived file. */
  readonly hash: string;
  /** The frames are not the file's own, but a conversion by ffmpeg. */
  readonly isConverted?: true;
}

export interface ClipRequest {
  /** A path relative to the scenario, or BUILTIN_CLIP. */
  readonly file: string;
  /** The codecs that the caller can send: video codecs, or only `opus`. The built-in clip and a conversion use the first. */
  readonly codecs: readonly [ClipCodec, ...ClipCodec[]];
  /** Selects the built-in speech at the level of verified meetings. */
  readonly isQuiet?: boolean | undefined;
  /** The caller signals only the Baseline profile of H.264. */
  readonly isBaselineOnly?: boolean;
  /** Selects the largest size of the built-in clip that is not higher, or else its smallest. Default: 360. */
  readonly height?: number | undefined;
  /** The frame rate of an Annex B stream that does not state its own. */
  readonly framesPerSecond?: number | undefined;
}

export const kindOfCodec = (codec: ClipCodec): ClipKind => (codec === 'opus' ? 'audio' : 'video');
