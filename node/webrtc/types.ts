// A peer connection as signalling sees it: offers, answers and candidates as text, much as a browser has them. It sends
// what its profile says as soon as it may, and measures whatever comes, by itself.

import type { Rng } from '../base/rng.ts';
import type { PictureHeight, VideoCodec } from '../wire/pictures/types.ts';
import type { Channel, LinkFailure, LinkInit } from './link/types.ts';

export type MediaKind = 'audio' | 'video';

/** Opus, a packet every 20 ms. */
export interface AudioProfile {
  /** Of the payloads. */
  readonly rateBps: number;
  /** Who is silent sends a packet every 400 ms only. */
  readonly hasDtx: boolean;
}

export interface VideoLayer {
  readonly height: PictureHeight;
  /** Of the payloads, where the link carries it. */
  readonly rateBps: number;
}

export interface VideoProfile {
  /** By preference; the first of the peer's description is sent. */
  readonly codecs: readonly VideoCodec[];
  /** The smallest first. Several are simulcast, with the RIDs q, h and f. */
  readonly layers: readonly VideoLayer[];
  readonly framesPerSecond: number;
  readonly isLayered: boolean;
  /** Null: at the start and on request only, as browsers do. */
  readonly keyEveryMs: number | null;
  /** Follows the estimate of the link; else the rate stays whatever happens. */
  readonly isAdaptive: boolean;
}

export interface Profile {
  readonly audio: AudioProfile | null;
  readonly video: VideoProfile | null;
}

export interface PeerInit extends Pick<LinkInit, 'toward' | 'iceServers' | 'isRelayOnly' | 'ports' | 'channels' | 'timeoutMs' | 'mile'> {
  /** Of the participant: its CNAME and stream, and the subscriber among the worst pairs. */
  readonly name: string;
  readonly rng: Rng;
  /** Phases of the join count from here. */
  readonly dueMs: number;
  readonly sends: Profile;
  /** Streams that an offer of ours asks for; the first of a kind shares its m-line with what is sent. An answer takes all. */
  readonly receives: Readonly<Record<MediaKind, number>>;
  /** Trickle: descriptions do not wait for candidates, which come here after them, of the first m-line; null after the last. */
  readonly onCandidate?: (line: string | null, mid: string) => void;
  /** Once: ICE and DTLS are through. */
  readonly onConnected: () => void;
  /** Once: the first packet of media has come. */
  readonly onMedia?: () => void;
  /** Of each stream and interval: MOS, or the video score. */
  readonly onScore?: (kind: MediaKind, score: number) => void;
  readonly onChannel?: (channel: Channel) => void;
  /** Something is wrong and the connection goes on: `no-media`, `no-key-frame`, `media-stopped`, `no-feedback`, `sdp-refused`. */
  readonly onTrouble: (cause: string, detail: string) => void;
  /** Once, before or after `onConnected`; the peer connection has closed itself. */
  readonly onFailed: (failure: LinkFailure) => void;
}

/** Nothing here throws or rejects: what goes wrong goes to `onFailed`, and descriptions are null from then on. */
export interface Peer {
  /** The first one, or a later one. Tracks that are sent have the ids `NAME-audio` and `NAME-video`. */
  offer(options?: { readonly restartsIce: boolean }): Promise<string | null>;
  takeAnswer(sdp: string): void;
  /** To the first offer or a later one, in which streams may come and go. */
  answer(sdp: string): Promise<string | null>;
  /** The answer to a restart, where it is no whole description (RFC 8840). */
  takeCredentials(ufrag: string, password: string): void;
  /** At any time; null after the last. */
  addCandidate(line: string | null): void;
  /** Whose media an m-line carries, at any time; without it, what the description says. Null: nobody's, and none is missed. */
  namePublisher(mid: string, publisher: string | null): void;
  /** Talking is how it begins. */
  setTalking(isTalking: boolean): void;
  /** The server wants a layer of the video, counted from the smallest, or does not. */
  setLayerWanted(layer: number, isWanted: boolean): void;
  close(): void;
}

/** What one subscriber got of one publisher in an interval. */
export interface PairQuality {
  readonly publisher: string;
  readonly subscriber: string;
  readonly kind: MediaKind;
  /** MOS, or the video score. */
  readonly score: number;
}

/** The peer connections of one group in one worker. */
export interface Peers {
  /** As `Links.fallback`. */
  readonly fallback: string | null;
  open(init: PeerInit): Peer;
  /** Brings the recorder up to date; before every delta. */
  flush(): void;
  close(): void;
}
