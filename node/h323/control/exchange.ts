// H.245 capability exchange (C.3), in both directions. An empty capability set pauses its receiver (H.323, 8.4.6),
// which is how a call is held or rerouted by a gatekeeper. Only the response to the latest local set counts.

import type { Link } from './link.ts';
import { emptySet, SEQUENCE_NUMBER_AT } from './own-capabilities.ts';
import { isEmptySet, type PeerCapabilities, updated } from './peer-capabilities.ts';

export class Exchange {
  /** Null if not received yet, or while paused. */
  peer: PeerCapabilities | null = null;
  /** The local side has paused the peer. */
  isHolding = false;
  /** The peer has paused the local side. */
  isPaused = false;
  readonly #link: Link;
  #sequenceNumber = 0;

  constructor(link: Link) {
    this.#link = link;
  }

  /** Starts the exchange, or restarts it if the first set was ignored. */
  begin(): void {
    this.#link.forget('TCS');
    this.send();
  }

  send(): void {
    const link = this.#link;
    const number = (this.#sequenceNumber + 1) % 256;
    this.#sequenceNumber = number;
    if (!link.isExpecting('hold')) link.expect('TCS');
    if (this.isHolding) link.send(emptySet(number));
    else link.send(number === 1 ? link.own.pdu : link.own.pdu.with(SEQUENCE_NUMBER_AT, number));
  }

  /** `rejection` is the peer's cause, or null for an acknowledgment. */
  onAnswer(sequenceNumber: number, rejection: string | null): void {
    if (sequenceNumber !== this.#sequenceNumber) return;
    if (rejection !== null) return this.onFailure('rejected', `the peer rejected our capabilities: ${rejection}`);
    this.#link.settle('TCS');
    this.#link.settle('hold');
  }

  /** A failed hold leaves the call running. A failed exchange ends it, because the peer does not know what to send. */
  onFailure(refusal: 'rejected' | 'timeout', detail: string): void {
    const link = this.#link;
    const isFatal = link.isExpecting('TCS');
    if (refusal === 'timeout') link.send({ indication: { terminalCapabilitySetRelease: {} } });
    this.isHolding = false;
    link.settle('TCS', refusal);
    link.settle('hold', refusal);
    if (isFatal) link.endWith(`tcs-${refusal}`, detail);
  }

  /** `change` is null if the set was too large. */
  onSet(sequenceNumber: number, change: PeerCapabilities | null): 'refused' | 'changed' | 'resumed' {
    const peer = change && updated(this.peer, change);
    if (peer === null) {
      this.#link.send({ response: { terminalCapabilitySetReject: { sequenceNumber, cause: { descriptorCapacityExceeded: null } } } });
      return 'refused';
    }
    this.#link.send({ response: { terminalCapabilitySetAck: { sequenceNumber } } });
    const wasPaused = this.isPaused;
    this.isPaused = isEmptySet(peer);
    if (this.isPaused !== wasPaused) this.#link.tellChannels();
    this.peer = this.isPaused ? null : peer;
    if (this.isPaused) return 'changed';
    this.#link.forget('peer-TCS');
    return wasPaused ? 'resumed' : 'changed';
  }
}
