// The interface of a WebRTC signaling protocol. Each protocol is one file or folder that exports `signalling`, and its
// name is a key of the behavior. It exchanges descriptions and candidates with the server in sequential code; any
// failure throws a `VisitError`, which ends the visit. The visit handles the join condition, the metrics and the
// cleanup.

import type { ZodType } from 'zod';
import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import type { Rng } from '../../base/rng.ts';
import type { HttpCallOptions } from '../../plan/http-call-schema.ts';
import type { CompiledRequest } from '../../protocols/http/compile-request.ts';
import type { MeetingMember } from '../../protocols/meetings/member.ts';
import type { IceServer } from '../../protocols/webrtc/link/types.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import type { PublishProfileName } from '../../protocols/webrtc/profiles.ts';
import type { PublisherSet } from '../../protocols/webrtc/publisher-set.ts';
import type { PeerInit, PublishProfile, RtcMediaKind } from '../../protocols/webrtc/types.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { DataEnvelope } from './data-messages.ts';
import type { Subscription } from './publish-subscribe.ts';
import type { SignalingClient } from './signaling-client.ts';
import type { SpeakerTurns } from './speaker-turns.ts';
import type { VisitFailure } from './visit-error.ts';

export interface SignalingProtocol<Options = unknown> {
  readonly name: string;
  readonly options: ZodType<Options>;
  /** Returns the URLs that it contacts, as written in the scenario. */
  urls(options: Options): readonly string[];
  capabilities(options: Options): SignalingCapabilities;
  /** Problem keys are relative to the protocol's options. */
  check?(options: Options): Problem[];
  /** The metrics that it records besides those of every participant. */
  readonly metrics?: readonly MetricDeclaration[];
  /** Returns the options for `run --once`, with which the session leaves by itself after staying for `stayMs`. */
  once?(options: Options, stayMs: number): Options;
  /** Called once per group in each worker. */
  prepare(options: Options, group: SignalingGroup): SignalingSessionFactory | Promise<SignalingSessionFactory>;
}

export type SignalingSessionFactory = (host: SignalingHost) => SignalingSession;

/** The features that a protocol supports. A behavior that needs more is rejected before the run. */
export interface SignalingCapabilities {
  /** Name used in messages, such as `Janus's audiobridge`. */
  readonly title: string;
  readonly sends: readonly RtcMediaKind[];
  /** Maximum number of publishers that one endpoint can subscribe to. */
  readonly publishersMax: number;
  /** Defaults for `publish` and `subscribe`. */
  readonly defaults: { readonly profile: PublishProfileName; readonly publishers: number };
  /** Its one audio track carries all publishers. */
  readonly isMixer?: boolean;
  readonly needsSending?: boolean;
  /** The key of an option that is set and requires the endpoint to publish audio. */
  readonly audioKey?: string | undefined;
  readonly hasData?: boolean;
  /** Where the server is known to send a data message: back to its sender, or to the sender's subscribers. */
  readonly dataRoute?: 'echo' | 'room';
  /** Its connections always carry data channels, even without `data`. */
  readonly needsChannels?: boolean;
  readonly hasLayers?: boolean;
  readonly hasRestart?: boolean;
  readonly hasTrickle?: boolean;
  readonly advertisesRelays?: boolean;
}

export interface SignalingGroup {
  readonly context: Pick<GroupContext<unknown>, 'clock' | 'recorder' | 'trace'>;
  readonly timeoutMs: number;
  /** Registers an action for the end of the group. */
  readonly onClose: (action: () => void) => void;
  /** Whether the behavior has `subscribe`, rather than the protocol's default. */
  readonly isSubscriptionExplicit: boolean;
  readonly sends: PublishProfile;
  readonly subscription: Subscription;
  readonly data: 'none' | 'listens' | 'sends';
  readonly isTrickling: boolean;
  /** Only relay candidates are allowed, and the behavior lists no TURN server. */
  readonly lacksRelay: boolean;
  readonly wallNowMs: () => number;
  /** Compiles an HTTP call. By default it is a POST that expects 2xx. */
  readonly compileCall: (options: HttpCallOptions) => CompiledRequest;
}

/** The signaling session of one visit. */
export interface SignalingSession {
  /** The server cannot detect a departure from a closed socket, so `leave` is also called after a failure. */
  readonly outlivesConnections?: boolean;
  /** Resolves when the signaling needed to join is complete. */
  join(): Promise<void>;
  restartIce?(): Promise<void>;
  /** May be called while `join` is in progress. */
  leave(): Promise<void>;
  /** Returns the failure to report if the time to join ends now, or null if signaling does not wait for anything. */
  pendingFailure?(): VisitFailure | null;
  /** Called once, when the visit has ended. */
  close?(failure: VisitFailure | null): void;
}

/** What a telephone call tells its visit. Its media can connect before the answer, and a menu can precede the meeting. */
export interface CallProgress {
  answered(): void;
  /** Called after the PIN, and again after any further digits. */
  enterMeeting(): void;
  /** Either side has held or resumed the call. */
  setHeld(isHeld: boolean): void;
  /** Null if the participant has no meeting. */
  readonly member: Pick<MeetingMember, 'countVideoSendersAfter'> | null;
}

export interface OpenPeerOptions {
  /** Whether this connection carries the participant's published media and data messages. */
  readonly isSending: boolean;
  /** The connection may have waited for a publisher, so its join time counts from now instead of from the visit's scheduled start. */
  readonly isLate?: boolean;
  /** The streams that a local offer requests. */
  readonly receives?: PeerInit['receives'];
  /** Whether a later exchange can add the streams that the first one lacks. */
  readonly isRenegotiated?: boolean;
  /** URL of the server. */
  readonly url: string;
  /** ICE servers advertised by the server. */
  readonly iceServers?: readonly IceServer[];
  /** The server asks for relayed paths only. A transport that the scenario assigns to the participant takes precedence. */
  readonly isRelayForced?: boolean;
  readonly onCandidate?: PeerInit['onCandidate'] | undefined;
  /** Data channels that the protocol defines. Messages use the first. */
  readonly channels?: readonly string[] | null;
  readonly envelope?: DataEnvelope;
  /** For a connection without descriptions. The first that connects joins a participant that publishes. */
  readonly publishers?: PublisherSet;
  readonly onConnected?: () => void;
}

/** The view of a visit that its signaling session gets. */
export interface SignalingHost {
  readonly context: EndpointContext;
  readonly name: string;
  readonly rng: Rng;
  readonly client: SignalingClient;
  /** Values that a participant keeps from one visit to the next. */
  readonly kept: Map<string, string>;
  /** Null if the participant talks continuously. */
  readonly turns: SpeakerTurns | null;
  /** The other publishers of the room. A session sets it if its server lists them. */
  roster?: { readonly size: number };
  openPeer(options: OpenPeerOptions): PeerConnection;
  /** A muted participant sends silence, and its meeting does not expect to hear it. */
  setMuted(isMuted: boolean): void;
  /** Makes the visit a telephone call, which joins only once it is answered. Must precede `openPeer`. */
  beginCall(): CallProgress;
  /** Ends the visit and the participant's session as planned. */
  leave(): void;
  /** Leaves the signaling to the script or plug-in that controls the participant. */
  handOver(): void;
  /** Notes that the server has promised media. A visit that then receives none fails. */
  expectMedia(): void;
  /** Notes that the server offers a data channel only once there is something to receive, and returns the function to call then. */
  deferData(): () => void;
  /** Notes that a track was requested. While `isMissing` holds, it counts as undelivered, and the visit continues. */
  expectOffer(kind: RtcMediaKind, name: string, isMissing: () => boolean): void;
}
