// The main thread's part of window delivery: it runs the node's sender, and relays bytes between the mesh and the
// replica in the statistics thread (replica-runner.ts). It never decodes the windows of other nodes.

import { decodeDelivery, deliveryTypeOf } from '../../core/codec/delivery-codec.ts';
import type { Prover } from '../../core/codec/delivery-proofs.ts';
import { checkArrival, type DeliveryGate, shouldThrottle } from '../../core/delivery/gate.ts';
import { type DeliveryView, EMPTY_VIEW } from '../../core/delivery/messages.ts';
import { keepsLog, watchDeliveryView } from '../../core/delivery/view.ts';
import type { EventDraft } from '../../core/events.ts';
import type { NodeId, WindowFrame } from '../../core/messages.ts';
import type { RuntimeMesh, RuntimeStore } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { type FromReplica, queueBytes, type ToReplica } from './replica-runner.ts';
import { createWindowSender, type WindowSender } from './window-sender.ts';

/** Limit on messages queued for a busy statistics thread. Senders retransmit those that are dropped. */
const QUEUED_BYTES_MAX = 128 * 1024 * 1024;

export interface NodeDeliveryInit {
  readonly state: NodeState;
  readonly clock: RuntimeClock;
  readonly mesh: Pick<RuntimeMesh, 'sendDelivery'>;
  readonly store: Pick<RuntimeStore, 'windows'>;
  readonly prove: Prover;
  /** The first message starts the statistics thread. */
  readonly toReplica: (message: ToReplica) => void;
  readonly emit: (event: EventDraft) => void;
  /** Increments the named counter of rejected or dropped messages. */
  readonly count: (what: string) => void;
}

export class NodeDelivery {
  readonly #init: NodeDeliveryInit;
  readonly #sender: WindowSender;
  readonly #nextView: () => DeliveryView | null;
  readonly #gate: DeliveryGate = new Map();
  #view = EMPTY_VIEW;
  #hasReplica = false;
  #queuedBytes = 0;
  #isStopped = false;

  constructor(init: NodeDeliveryInit) {
    const { state, clock, store, prove, emit } = init;
    this.#init = init;
    this.#nextView = watchDeliveryView(state);
    this.#sender = createWindowSender({
      clock,
      prove,
      windowLast: state.owner.windowLast,
      readSpool: (first, last) => store.windows(state.config.self, first, last),
      send: (to, bytes) => this.#send(to, bytes),
      onConfirmed: (by, upTo) => emit({ type: 'windows-confirmed', by, upTo }),
      onFailure: (message) => emit({ type: 'storage-failed', message }),
    });
  }

  /** Call after the effects of each step of the core. */
  update(): void {
    const { state, toReplica } = this.#init;
    // There are no windows before the manifest, and a swarm that is still forming need not start a thread.
    const view = this.#isStopped || !Number.isFinite(state.manifestSeenMs) ? null : this.#nextView();
    if (view === null) return;
    this.#view = view;
    this.#hasReplica ||= keepsLog(view, state.config.self);
    if (this.#hasReplica) toReplica({ type: 'view', view });
    this.#sender.view(view);
  }

  /** Call once a local window is in the spool. */
  closed(frame: WindowFrame): void {
    this.#sender.closed(frame);
  }

  /** Handles a message from the mesh. Returns false if the mesh should pause the sender's stream. */
  receive(from: NodeId, bytes: Uint8Array): boolean {
    const { state, clock, count } = this.#init;
    const role = state.facts.hellos.get(from)?.body.role ?? null;
    const rejection = checkArrival(this.#gate, this.#view, { from, role, type: deliveryTypeOf(bytes), bytes: bytes.length }, clock.nowMs());
    if (rejection === null) this.#route(from, bytes);
    else count(rejection);
    return rejection === null || !shouldThrottle(rejection);
  }

  fromReplica(message: FromReplica): void {
    const { emit, count } = this.#init;
    if (message.type === 'send') this.#send(message.to, message.bytes);
    else if (message.type === 'held') emit({ type: 'windows-held', ...message.status });
    else if (message.type === 'taken') this.#queuedBytes -= message.bytes;
    else if (message.type === 'refused') count(message.reason);
    else emit({ type: 'storage-degraded', message: message.message });
  }

  stop(): void {
    this.#isStopped = true;
    this.#sender.stop();
  }

  #route(from: NodeId, bytes: Uint8Array): void {
    const { toReplica, count } = this.#init;
    if (this.#isStopped) return;
    if (deliveryTypeOf(bytes) === 'ack') {
      const ack = decodeDelivery(bytes);
      return ack?.type === 'ack' ? this.#sender.ack(from, ack) : count('malformed-delivery');
    }
    if (!this.#hasReplica) return count('delivery-to-a-non-voter');
    if (this.#queuedBytes > QUEUED_BYTES_MAX) return count('delivery-queue-full');
    this.#queuedBytes += queueBytes(bytes);
    toReplica({ type: 'message', from, bytes });
  }

  #send(to: NodeId, bytes: Uint8Array): void {
    const { state, mesh, count } = this.#init;
    if (to === state.config.self) return this.#route(to, bytes);
    mesh.sendDelivery(to, bytes).then(
      (isSent) => isSent || count('delivery-dropped'),
      () => count('delivery-dropped'),
    );
  }
}
