// The contract of a signalling: one file or folder in signalling/ that exports `signalling`, and whose name is a key of
// the behaviour. It brings descriptions and candidates to a server and back, as straight-line code: whatever fails
// throws a Fault, which ends the visit. Who counts as joined, what is measured and what is closed are not its business.

import type { ZodType } from 'zod';
import type { Problem } from '../../base/errors.ts';
import type { Rng } from '../../base/rng.ts';
import type { Call } from '../../http/call.ts';
import type { CallOptions } from '../../plan/call-shape.ts';
import type { IceServer } from '../../webrtc/link/types.ts';
import type { ProfileName } from '../../webrtc/profiles.ts';
import type { MediaKind, Peer, PeerInit, Profile } from '../../webrtc/types.ts';
import type { Dialogue } from './dialogue.ts';
import type { Envelope } from './messages.ts';
import type { Subscription } from './role.ts';
import type { Turns } from './turns.ts';

export interface Signalling<Options = unknown> {
  readonly name: string;
  readonly options: ZodType<Options>;
  /** Where it sends to, as written. */
  urls(options: Options): readonly string[];
  abilities(options: Options): Abilities;
  /** Keys are relative to its own options. */
  check?(options: Options): Problem[];
  /** Once a worker and group. */
  prepare(options: Options, group: SignallingGroup): Begin | Promise<Begin>;
}

export type Begin = (stage: Stage) => Session;

/** A behaviour that asks for more is refused before the run. */
export interface Abilities {
  /** In messages: `janus with audiobridge`. */
  readonly title: string;
  readonly sends: readonly MediaKind[];
  readonly publishersMax: number;
  /** Where the behaviour does not say. */
  readonly usual: { readonly profile: ProfileName; readonly publishers: number };
  readonly needsSending?: boolean;
  readonly hasData?: boolean;
  /** Its connections carry data channels, with or without messages of ours. */
  readonly needsChannels?: boolean;
  readonly hasLayers?: boolean;
  readonly hasRestart?: boolean;
  readonly hasTrickle?: boolean;
  readonly namesRelays?: boolean;
}

export interface SignallingGroup {
  readonly sends: Profile;
  readonly subscription: Subscription;
  readonly data: 'none' | 'listens' | 'sends';
  readonly isTrickling: boolean;
  /** Only relays may be used, and the behaviour names none. */
  readonly lacksRelay: boolean;
  readonly wallNowMs: () => number;
  /** A POST that wants 2xx, unless it says otherwise. */
  readonly compileCall: (written: CallOptions) => Call;
}

/** Of one visit. */
export interface Session {
  /** No socket tells the server that a participant is gone: `leave` is called after a failure too. */
  readonly outlivesConnections?: boolean;
  /** Resolves when all is said that gets a participant in. */
  join(): Promise<void>;
  restartIce?(): Promise<void>;
  /** Also while `join` is under way. */
  leave(): Promise<void>;
}

export interface PeerWish {
  /** The one that carries what the participant publishes, and its messages. */
  readonly isSending: boolean;
  /** It may have had to wait for a publisher: its join counts from now, not from when the visit was due. */
  readonly isLate?: boolean;
  /** What an offer of ours asks for. */
  readonly receives?: PeerInit['receives'];
  /** Of the server. */
  readonly url: string;
  /** Those that the server names. */
  readonly iceServers?: readonly IceServer[];
  readonly onCandidate?: PeerInit['onCandidate'] | undefined;
  /** Where the protocol has data channels of its own; messages go through the first. */
  readonly channels?: readonly string[] | null;
  readonly envelope?: Envelope;
}

/** A visit as its signalling sees it. */
export interface Stage {
  readonly name: string;
  readonly rng: Rng;
  readonly dialogue: Dialogue;
  /** Null: the participant talks all the time. */
  readonly turns: Turns | null;
  openPeer(wish: PeerWish): Peer;
  /** The server has promised some: who never gets any was not in. */
  expectMedia(): void;
  /** Streams were asked for. Those that `missing` still names after the time-out are told, and the visit goes on. */
  expectOffer(missing: () => readonly string[]): void;
}
