// Playlists as the player uses them, whatever wrote them. They are read once and shared by all viewers of a worker, so
// they hold nothing of a viewer: places are as written, and times count from the playlist's own first segment.

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** Something to fetch beside the media: an initialization section, a key. */
export interface Resource {
  readonly uri: string;
  readonly range: ByteRange | null;
}

export interface Part extends Resource {
  readonly durationS: number;
  /** A picture can begin with it. */
  readonly isIndependent: boolean;
  readonly isGap: boolean;
}

/** What `{$name}` in an address stands for: said here, in the playlist's own query, or by the main playlist. */
export type Variable =
  | { readonly name: string; readonly from: 'value'; readonly value: string }
  | { readonly name: string; readonly from: 'query' | 'main' };

export interface Segment extends Resource {
  /** Media sequence number. */
  readonly number: number;
  readonly durationS: number;
  readonly map: Resource | null;
  /** Null when it is not encrypted, or its key is no web address. */
  readonly keyUri: string | null;
  readonly isEncrypted: boolean;
  /** Time stamps begin anew with it. */
  readonly isBreak: boolean;
  /** Says that there is nothing at its address. */
  readonly isGap: boolean;
  /** Of which it was put together: only the latest segments still say so. */
  readonly parts: readonly Part[];
}

export interface MediaPlaylist {
  readonly kind: 'media';
  readonly targetS: number;
  /** More will come. */
  readonly isLive: boolean;
  readonly segments: readonly Segment[];
  /** When each segment ends, from the beginning of the first. */
  readonly endsS: readonly number[];
  /** Number of the first segment, also when there is none. */
  readonly first: number;
  /** How many segments a delta update left out at its beginning. */
  readonly skipped: number;
  /** The segment behind the last, with the parts that are there already. It has no address and no length yet. */
  readonly open: Segment;
  /** When the last segment ends, by the encoder's calendar; null when it does not say. */
  readonly endDateMs: number | null;
  /** Will be there next, and may be asked for now. */
  readonly hint: Resource | null;
  /** 0 when there are no parts. */
  readonly partTargetS: number;
  readonly canBlock: boolean;
  /** Delta updates leave out what is older; 0 when there are none. */
  readonly skipUntilS: number;
  /** How far behind the end players should stay; 0 when it does not say. */
  readonly holdBackS: number;
  readonly partHoldBackS: number;
  /** Where to begin, from the beginning or, when negative, from the end; null when it does not say. */
  readonly startS: number | null;
  readonly variables: readonly Variable[];
}

export interface Variant {
  readonly uri: string;
  /** The same pictures as the one before, from elsewhere: for when that fails. */
  readonly isSpare: boolean;
  readonly bps: number;
  readonly averageBps: number;
  /** For people: 1280x720, or its rate. */
  readonly name: string;
  readonly audio: readonly Alternate[];
  readonly subtitles: readonly Alternate[];
}

export interface Alternate {
  /** Null: it is within the variants. */
  readonly uri: string | null;
  readonly name: string;
  readonly language: string;
  readonly isDefault: boolean;
}

export interface MainPlaylist {
  readonly kind: 'main';
  /** By rate, lowest first. */
  readonly variants: readonly Variant[];
  /** Which of them was written first: players begin with it. */
  readonly firstIndex: number;
  /** As that of a media playlist, and before it. */
  readonly startS: number | null;
  readonly variables: readonly Variable[];
}

export type Playlist = MainPlaylist | MediaPlaylist;
