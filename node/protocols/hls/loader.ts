// The player's interface to the network. A loader downloads one resource at a time and reports the timings for
// bandwidth estimation. A player has one loader for playlists and one for media, because it loads both concurrently.
// http-loader.ts is the real implementation; tests use a simulated link.

import type { SplitUrl } from '../http/types.ts';
import type { ExpectedContent } from './codec/content-check.ts';
import type { ByteRange } from './playlist-types.ts';

/** Request names, as shown in the per-request table. */
export type HlsRequestName = 'playlist' | 'playlist, held' | 'segment' | 'part' | 'audio segment' | 'subtitles' | 'init' | 'key';

export interface LoadRequest {
  readonly name: HlsRequestName;
  readonly url: SplitUrl;
  readonly range: ByteRange | null;
  /** True if the body is kept. Otherwise its bytes are counted and discarded. */
  readonly keepsBody: boolean;
  readonly dueMs: number;
  readonly timeoutMs: number;
  /** Timeout for the first byte, if shorter than `timeoutMs`. */
  readonly firstByteMsMax?: number;
  /** What the body must be. Omitted for playlists, which are parsed. */
  readonly expected?: ExpectedContent;
}

export interface LoadResult {
  /** `cut`: aborted by abort(), or because the viewer is leaving. */
  readonly ended: 'ok' | 'failed' | 'cut';
  /** 0 if there was no response. */
  readonly status: number;
  readonly bytes: number;
  /** The time spent waiting for the target, until the first byte and in total. */
  readonly firstByteMs: number;
  readonly totalMs: number;
  /** The most that the generator can have added to those times. */
  readonly uncertaintyMs: number;
  readonly endMs: number;
  /** The final URL, after redirects. */
  readonly url: SplitUrl;
  /** Value of a playlist's Age header, in seconds. */
  readonly ageS: number;
  /** Valid until the next request. */
  readonly text: () => string;
  readonly content: () => Uint8Array;
}

export interface HlsLoader {
  readonly get: (request: LoadRequest) => Promise<LoadResult>;
  /** Returns the bytes received so far and the time to first byte of the current request. */
  readonly progress: () => { readonly bytes: number; readonly firstByteMs: number };
  /** Aborts the current request. */
  readonly abort: () => void;
}
