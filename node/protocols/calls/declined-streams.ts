// Tracks the incoming streams that a caller has asked for but the negotiation does not give it. They stay in the delivery
// account, and each refusal is reported once.

import type { MediaGroup } from './media-group.ts';
import type { MediaKind } from './media-options.ts';
import type { NegotiatedStream } from './negotiated-stream.ts';

/** The kinds that a caller asks for. Content comes only while someone presents. */
export const REQUESTED_KINDS = ['audio', 'video'] as const;

export interface NegotiationState {
  readonly negotiated: readonly NegotiatedStream[] | null;
  /** False for a callee, and during a local hold. */
  readonly isRequesting: boolean;
  readonly expectsAudio: boolean;
}

export class DeclinedStreams {
  readonly #group: MediaGroup;
  /** Media kinds that the peer has agreed to send at some time. */
  readonly #wasPromised: Partial<Record<MediaKind, true>> = {};
  readonly #declined: Partial<Record<MediaKind, 'new' | 'reported'>> = {};

  constructor(group: MediaGroup) {
    this.#group = group;
  }

  recordPromises(negotiated: readonly NegotiatedStream[]): void {
    for (const { kind, isReceiving } of negotiated) if (isReceiving) this.#wasPromised[kind] = true;
  }

  has(kind: MediaKind): boolean {
    return this.#declined[kind] !== undefined;
  }

  update(kind: MediaKind, state: NegotiationState): void {
    if (this.#isDeclined(kind, state)) this.#declined[kind] ??= 'new';
    else delete this.#declined[kind];
  }

  /** Describes a refusal that has not been reported yet, or returns null. */
  takeUnreported(kind: MediaKind): string | null {
    if (this.#declined[kind] !== 'new') return null;
    this.#declined[kind] = 'reported';
    return this.#wasPromised[kind] ? `the peer has removed ${kind} from the call` : `the peer has not agreed to send ${kind}`;
  }

  /** Whether the peer has never agreed to send the stream, or has removed it outside a hold. */
  #isDeclined(kind: MediaKind, { negotiated, isRequesting, expectsAudio }: NegotiationState): boolean {
    if (!isRequesting || this.#group[kind] === null) return false;
    if (kind === 'video' && this.#group.hasAudioOnlyCallees && !this.#wasPromised.video) return false;
    const isAgreed = (wanted: MediaKind): boolean =>
      this.#wasPromised[wanted] === true && negotiated?.some((each) => each.kind === wanted) === true;
    const isHeldByPeer = isAgreed('audio') && !expectsAudio;
    return !isAgreed(kind) && !isHeldByPeer;
  }
}
