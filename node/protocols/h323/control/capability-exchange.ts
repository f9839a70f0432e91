// H.245 capability exchange (C.3), in both directions. An empty capability set pauses its receiver (H.323, 8.4.6),
// which is how a call is held or rerouted by a gatekeeper. Only the response to the latest local set counts.

import { emptyCapabilitySet, SEQUENCE_NUMBER_OFFSET } from './local-capabilities.ts';
import { isEmptyCapabilitySet, mergeCapabilities, type PeerCapabilities } from './peer-capabilities.ts';
import type { H245Context } from './session-context.ts';

export class CapabilityExchange {
  /** Null if not received yet, or while paused. */
  peer: PeerCapabilities | null = null;
  /** The local side has paused the peer. */
  isHolding = false;
  /** The peer has paused the local side. */
  isPaused = false;
  readonly #context: H245Context;
  #sequenceNumber = 0;

  constructor(context: H245Context) {
    this.#context = context;
  }

  /** Starts the exchange, or restarts it if the first set was ignored. */
  begin(): void {
    this.#context.cancelWait('TCS');
    this.send();
  }

  send(): void {
    const context = this.#context;
    const number = (this.#sequenceNumber + 1) % 256;
    this.#sequenceNumber = number;
    if (!context.isExpecting('hold')) context.expect('TCS');
    if (this.isHolding) context.send(emptyCapabilitySet(number));
    else context.send(number === 1 ? context.localCapabilities.pdu : context.localCapabilities.pdu.with(SEQUENCE_NUMBER_OFFSET, number));
  }

  /** `rejection` is the peer's cause, or null for an acknowledgment. */
  onResponse(sequenceNumber: number, rejection: string | null): void {
    if (sequenceNumber !== this.#sequenceNumber) return;
    if (rejection !== null) return this.onFailure('rejected', `the peer rejected our capabilities: ${rejection}`);
    this.#context.settle('TCS');
    this.#context.settle('hold');
  }

  /** A failed hold leaves the call running. A failed exchange ends it, because the peer does not know what to send. */
  onFailure(rejection: 'rejected' | 'timeout', detail: string): void {
    const context = this.#context;
    const isFatal = context.isExpecting('TCS');
    if (rejection === 'timeout') context.send({ indication: { terminalCapabilitySetRelease: {} } });
    this.isHolding = false;
    context.settle('TCS', rejection);
    context.settle('hold', rejection);
    if (isFatal) context.endWith(`tcs-${rejection}`, detail);
  }

  /** `change` is null if the set was too large. */
  onSet(sequenceNumber: number, change: PeerCapabilities | null): 'rejected' | 'changed' | 'resumed' {
    const peer = change && mergeCapabilities(this.peer, change);
    if (peer === null) {
      this.#context.send({ response: { terminalCapabilitySetReject: { sequenceNumber, cause: { descriptorCapacityExceeded: null } } } });
      return 'rejected';
    }
    this.#context.send({ response: { terminalCapabilitySetAck: { sequenceNumber } } });
    const wasPaused = this.isPaused;
    this.isPaused = isEmptyCapabilitySet(peer);
    if (this.isPaused !== wasPaused) this.#context.emitChannels();
    this.peer = this.isPaused ? null : peer;
    if (this.isPaused) return 'changed';
    this.#context.cancelWait('peer-TCS');
    return wasPaused ? 'resumed' : 'changed';
  }
}
