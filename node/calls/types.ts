// What a participant of a conference needs of a protocol: signalling that gets it into calls, and media that are heard
// and seen in one. participant.ts and conversation.ts live on these interfaces and know no protocol; an endpoint type
// implements them. Everything is told by plain calls of `CallListener`, with the clock time of the packet that caused
// it. A call has a moment when somebody takes it (`answered`) and one when media can flow (`opened`). Often they are
// the same; but there may be channels to open in between (H.323), or paths to check and keys to agree on (WebRTC).

import type { ErrorFields } from '../base/error-fields.ts';

/** What a participant calls and is called with: a phone, a terminal, a browser's tab. */
export interface Signalling<C extends Call = Call> {
  /** Null: nobody has to know where the participant is before it calls. */
  readonly registration: CallRegistration | null;
  /**
   * Gets what calls need: ports, sockets, a login. `taker`: gets calls that come in; null: there is nobody to take them.
   * False: it could not, and that has been told. Rejects with a network's error, which the participant tells.
   */
  open(taker: CallTaker<C> | null): Promise<boolean>;
  /** A new call; its times count from `dueMs`. Null: there is none to make, and that has been told. */
  dial(dueMs: number): C | null;
  /** Null: a call can be made now. Else it resolves when one can, or with false when none will. */
  blocked?(): Promise<boolean> | null;
  /** The network is gone for a moment: calls end without a word to the peer. */
  cut?(): void;
  /** Drops all without a word to anybody; also when `open` has failed half way. */
  close(): void;
}

export interface CallRegistration {
  /** False: it did not come about, and that has been told, or the life is over. */
  register(): Promise<boolean>;
  /** Resolves when the answer is there; at once when nothing was confirmed. */
  unregister(): Promise<void>;
}

export interface CallTaker<C extends Call = Call> {
  /** Who is in a call takes no second one: the signalling says so to the caller. */
  isBusy(): boolean;
  /** A call whose media we can talk with. It is listened to before this returns. */
  take(call: C & IncomingCall): void;
}

/** A `done` that it is given is called at most once, and never within the same call. */
export interface Call {
  readonly direction: 'out' | 'in';
  readonly media: CallMedia;
  /** At once after the call was made or came in. Nothing is told within a call of ours. */
  listen(listener: CallListener): void;
  /** Both sides pause, or go on; `done` when the peer has agreed, or will not. */
  hold(isHeld: boolean, done: () => void): void;
  /** One key, where media cannot carry it. */
  key(digit: string, done: () => void): void;
  /** Keys before the answer, where signalling can carry them then. */
  maybeKeyEarly?(digits: string): boolean;
  /** Takes back what was not answered, ends what was. Safe at any time; `failed` or `ended` follows. */
  hangUp(): void;
}

export interface IncomingCall extends Call {
  ring(): void;
  /** Does nothing when the caller has given up. */
  answer(): void;
}

export interface CallMedia {
  /**
   * Media are agreed on and flow from now on. `onFirstPacket` at most once; at once where some flowed before, as it does
   * when this is called again for a call that is answered after early media.
   */
  start(atMs: number, onFirstPacket: (atMs: number) => void): void;
  setMuted(isMuted: boolean): void;
  /** Presses keys within the audio. Clock time of the end of the last one; null: the peer does not take them so. */
  press(digits: string): number | null;
  /** Whether something should be coming in now; true as well while that is still being agreed on. */
  expectsPackets(): boolean;
  /** Of the stream by which the call is alive: its audio, or else its video. */
  packetsReceived(): number;
  /** Nothing has come for too long: that silence is an outage, and is scored as one. */
  markLost(forMsMax: number): void;
  /** What may explain a silence, in words, such as who sent us media that was not agreed on. */
  silenceClue(): string | null;
  /** Nothing more is sent; what the peer sends until it knows is still measured. */
  leave(): void;
  close(): void;
}

/** The last is `failed`, for a call that nobody took, or `ended`. One of them always comes. */
export interface CallListener {
  /** Somebody on the way has the call: a proxy, or the peer itself. */
  underWay(): void;
  ringing(responseMs: number): void;
  /** Media can flow before somebody takes the call: announcements, menus, tones. */
  early(atMs: number, responseMs: number): void;
  /** Somebody took the call. `responseMs`: since it was due. */
  answered(atMs: number, responseMs: number): void;
  /** Media can flow; not before `answered`. */
  opened(atMs: number): void;
  /** The call stands and is of no use, e.g. for want of a common codec: we hang up. */
  useless(cause: string, detail: string): void;
  /** Something that we asked for within the call was refused; the call goes on. */
  refused(cause: string, detail: string): void;
  failed(failure: CallFailure): void;
  /** Who called has given up, or somebody else has answered. */
  withdrawn(): void;
  /** The peer never answered our goodbye; `ended` may have come long before. */
  goodbyeLost(detail: string): void;
  /** `by`: 'remote' when the peer hung up, 'local' when we did, else what ended it, as one word. */
  ended(by: string, detail: string): void;
}

/** What went wrong, as the report counts it. */
export interface Trouble {
  /** One word of a small set. */
  readonly cause: string;
  readonly detail: string;
  readonly fields?: ErrorFields | undefined;
  /** Whose fault it is; the generator's own spoils the run. */
  readonly side: 'target' | 'generator';
}

export interface CallFailure extends Trouble {
  /** The least to wait before the next attempt, as the target asked; null: it did not. */
  readonly retryAfterMs: number | null;
}
