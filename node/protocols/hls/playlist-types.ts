// The player's model of HLS playlists. A playlist is parsed once and shared by all viewers of a worker, so it holds no
// per-viewer state: URIs are unresolved, and times are relative to the playlist's first segment.

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** A downloadable resource: a segment, a part, an initialization section or a key. */
export interface HlsResource {
  readonly uri: string;
  readonly range: ByteRange | null;
}

export interface PartialSegment extends HlsResource {
  readonly durationS: number;
  /** Playback can start at this part. */
  readonly isIndependent: boolean;
  readonly isGap: boolean;
}

/** The source of a `{$name}` variable (EXT-X-DEFINE): a literal value, the playlist's query string, or the multivariant playlist. */
export type PlaylistVariable =
  { readonly name: string; readonly from: 'value'; readonly value: string } | { readonly name: string; readonly from: 'query' | 'main' };

export interface Encryption {
  /** METHOD of EXT-X-KEY, such as AES-128 or SAMPLE-AES. */
  readonly method: string;
  /** True if the key resource is the plain key, and not in the format of a DRM system. */
  readonly isIdentityKey: boolean;
}

export interface MediaSegment extends HlsResource {
  /** Media sequence number. */
  readonly number: number;
  readonly durationS: number;
  readonly map: HlsResource | null;
  /** Null if the segment is not encrypted or its key URI is not HTTP(S). */
  readonly keyUri: string | null;
  /** Null if the segment is not encrypted. */
  readonly encryption: Encryption | null;
  /** Program date-time of the segment's start, or null if no date precedes it in the playlist. */
  readonly dateMs: number | null;
  /** EXT-X-DISCONTINUITY: timestamps restart with this segment. */
  readonly isDiscontinuity: boolean;
  /** EXT-X-GAP: there is no media at the URI. */
  readonly isGap: boolean;
  /** The partial segments. A playlist lists them only for the most recent segments. */
  readonly parts: readonly PartialSegment[];
}

export interface MediaPlaylist {
  readonly kind: 'media';
  readonly targetS: number;
  /** True if more segments will be added. */
  readonly isLive: boolean;
  readonly segments: readonly MediaSegment[];
  /** End time of each segment, relative to the start of the first. */
  readonly endsS: readonly number[];
  /** Media sequence number of the first segment, even if there is none. */
  readonly first: number;
  /** Number of leading segments that a delta update omitted. */
  readonly skipped: number;
  /** The segment in production, with the parts that are already available. It has no URI or duration yet. */
  readonly open: MediaSegment;
  /** Program date-time of the end of the last segment, or null if the playlist has none. */
  readonly endDateMs: number | null;
  /** Preload hint: the next part, which may be requested before it exists. */
  readonly hint: HlsResource | null;
  /** Part target duration, or 0 if there are no parts. */
  readonly partTargetS: number;
  readonly canBlock: boolean;
  /** CAN-SKIP-UNTIL: delta updates omit segments older than this. 0 if they are not supported. */
  readonly skipUntilS: number;
  /** HOLD-BACK: recommended distance from the live edge, or 0 if not specified. */
  readonly holdBackS: number;
  readonly partHoldBackS: number;
  /** EXT-X-START offset from the beginning, or from the end if negative. Null if not specified. */
  readonly startS: number | null;
  readonly variables: readonly PlaylistVariable[];
}

export interface VariantStream {
  readonly uri: string;
  /** True for a redundant stream: the same content as the previous variant at another URI, used for failover. */
  readonly isRedundant: boolean;
  /** True if content steering starts on another pathway. Such a variant is played only when that pathway has failed. */
  readonly isOnOtherPathway: boolean;
  readonly bps: number;
  readonly averageBps: number;
  readonly audio: readonly AlternateRendition[];
  readonly subtitles: readonly AlternateRendition[];
}

export interface AlternateRendition {
  /** Null if the media is muxed into the variants. */
  readonly uri: string | null;
  readonly name: string;
  readonly language: string;
  readonly isDefault: boolean;
}

export interface MultivariantPlaylist {
  readonly kind: 'main';
  /** Sorted by bit rate, lowest first. */
  readonly variants: readonly VariantStream[];
  /** Index of the variant listed first, with which players start. */
  readonly firstIndex: number;
  /** EXT-X-START offset. It takes precedence over that of a media playlist. */
  readonly startS: number | null;
  readonly variables: readonly PlaylistVariable[];
}

export type Playlist = MultivariantPlaylist | MediaPlaylist;
