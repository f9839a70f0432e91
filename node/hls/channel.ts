// What a player needs of the network: one thing loaded at a time, with the times that its estimates are made of. A player
// has a channel for playlists and one for media, because it loads both at once. http-channel.ts is the real one; tests
// have a line that is reckoned.

import type { Place } from '../http/types.ts';
import type { ByteRange } from './playlist-types.ts';

/** Names of requests, as the table by request has them. */
export type RequestName = 'playlist' | 'playlist, held' | 'segment' | 'part' | 'audio segment' | 'subtitles' | 'init' | 'key';

export interface Wish {
  readonly name: RequestName;
  readonly place: Place;
  readonly range: ByteRange | null;
  /** The answer is read; else its bytes are counted and dropped. */
  readonly isRead: boolean;
  readonly dueMs: number;
  readonly timeoutMs: number;
  /** Until the answer begins, when that is less. */
  readonly firstByteMsMax?: number;
  /** Sound or pictures that are not encrypted: a text in their place can be told. */
  readonly isClear?: boolean;
}

export interface Loaded {
  /** `cut`: by giveUp(), or the viewer is leaving. */
  readonly ended: 'ok' | 'failed' | 'cut';
  /** 0 without an answer. */
  readonly status: number;
  readonly bytes: number;
  /** From when it was sent. */
  readonly firstByteMs: number;
  readonly totalMs: number;
  readonly endMs: number;
  /** Where the answer came from in the end. */
  readonly place: Place;
  /** How old the answer was already, as a cache says. */
  readonly ageS: number;
  /** Valid until the next wish. */
  readonly text: () => string;
  readonly content: () => Uint8Array;
}

export interface Channel {
  readonly get: (wish: Wish) => Promise<Loaded>;
  /** Of what is on its way: bytes so far, and how long the first took. */
  readonly progress: () => { readonly bytes: number; readonly firstByteMs: number };
  /** Nobody wants it any more. */
  readonly giveUp: () => void;
}
