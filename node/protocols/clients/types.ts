// The contract by which a virtual user of one endpoint type runs sessions of other types, its clients. The user's type
// declares them, the worker prepares and runs them, and the client's type lets the user control each session. Neither
// type imports the other.

import type { Endpoint, EndpointContext, EndpointFactory, GroupContext } from '../../api/endpoint.ts';
import type { OrtcCall } from '../../api/ortc.ts';
import type { CookieJar } from '../http/cookies.ts';

/** What a call has received so far, in audio and video together. A value that has not been measured yet is null. */
export interface CallStats {
  readonly packetsReceived: number;
  readonly packetsLost: number;
  /** The interarrival jitter of the worst stream (RFC 3550, A.8). */
  readonly jitterMs: number | null;
  readonly roundTripMs: number | null;
  /** The MOS of the latest audio interval, which lasts 5 s. */
  readonly mos: number | null;
}

export interface PlayerStats {
  readonly playedMs: number;
  /** The number of stalls, including one that has not ended. */
  readonly stalls: number;
  readonly stalledMs: number;
  /** The declared bitrate of the latest segment's rendition, or null if it is unknown. */
  readonly bitrateBps: number | null;
}

export interface CallControls {
  setMuted(isMuted: boolean): void;
  stats(): CallStats;
}

/** The promises resolve to false if the call ended first. */
export interface PhoneControls extends CallControls {
  /** False if the phone waits for an incoming call. */
  readonly isCalling: boolean;
  /** Answers the call that is ringing, or the next one. Resolves when its media can flow. */
  answer(): Promise<boolean>;
  setHeld(isHeld: boolean): Promise<boolean>;
  sendDtmf(digits: string): Promise<boolean>;
  /** SIP only. A completed transfer ends the call. */
  transfer(target: string, consultMs: number | null): Promise<boolean>;
}

export interface WebrtcControls extends CallControls {
  /** Null if the behavior has no `data`. */
  readonly data: DataControls | null;
  /** Null unless the signaling is `ortc`. */
  readonly ortc: OrtcControls | null;
}

/** Runs an operation that resolves to false if the session ends first, and then rejects as the user's type requires. */
export type ClientGuard = <Result>(operation: () => Promise<Result | false>) => Promise<Result>;

export interface OrtcControls {
  callFor(guard: ClientGuard): OrtcCall;
}

export function ortcOf({ ortc }: WebrtcControls, client: string): OrtcControls {
  if (ortc === null) throw new TypeError(`client ${client} does its own signaling: replace that with ortc: { server: ... }`);
  return ortc;
}

export interface DataControls {
  /** Waits for the channel to open. Resolves to false after reporting an error, or if the call ended first. */
  send(text: string): Promise<boolean>;
  onMessage: ((text: string) => void) | null;
}

export interface PlayerControls {
  stats(): PlayerStats;
}

export interface ClientEndpoint<Controls = unknown> extends Endpoint {
  readonly controls: Controls;
}

export interface ClientInit {
  /** The user's cookies, which the client's HTTP requests share. */
  readonly cookies: CookieJar;
  /** Numbers the sessions that one user starts. */
  readonly serial: number;
}

/** The context with which a client is prepared. */
export interface ClientGroupContext extends GroupContext<unknown> {
  readonly client: string;
}

export const isClient = (context: GroupContext<unknown>): boolean => 'client' in context;

/** The factory of a type that can be a client. */
export interface ClientFactory<Controls = unknown> extends EndpointFactory {
  readonly createClient: (context: EndpointContext, init: ClientInit) => ClientEndpoint<Controls>;
}

export interface ClientStart {
  /** The values of `${params.NAME}`. */
  readonly params: Readonly<Record<string, string>>;
  readonly cookies: CookieJar;
  /** The scheduled start, from which the session measures its latencies. */
  readonly dueMs: number;
}

/** An error that a client session has already counted. */
export interface ClientError {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
}

export interface ClientSession<Controls = unknown> {
  readonly controls: Controls;
  /** Resolves to false if the session ends without having joined. */
  readonly joined: Promise<boolean>;
  /** Resolves to the error that ended the session, or to null after an intended end. */
  readonly ended: Promise<ClientError | null>;
  readonly latestError: () => ClientError | null;
  /** Ends the session gracefully. */
  readonly leave: () => void;
}

/** The context of a user whose group has clients. Its client sessions leave, are cut and are impaired together with it. */
export interface ClientHost extends EndpointContext {
  startClient(name: string, start: ClientStart): ClientSession;
}
