// The delivery state machines on a virtual clock, with ordered lossy links of limited bandwidth and a disk that takes
// time. Every message passes through the real codec and gate. A payload is a list of the windows whose samples it
// carries, and merging moves all samples of a group into its first window, as the real merge does.

import { hash } from 'node:crypto';
import { decodeDelivery, deliveryTypeOf, encodeDelivery } from '../../../node/core/codec/delivery-codec.ts';
import { createProofs, createProver, type NodeKeys, type Prover } from '../../../node/core/codec/delivery-proofs.ts';
import { checkArrival, type DeliveryGate } from '../../../node/core/delivery/gate.ts';
import type { NodeWindow } from '../../../node/core/delivery/merge-windows.ts';
import {
  type DeliveryMessage,
  type DeliveryView,
  EMPTY_VIEW,
  type ProvenFrame,
  type ProvenWindowGroup,
  splitFrames,
  type WindowBatch,
} from '../../../node/core/delivery/messages.ts';
import { applyBatch, type ReplicaEvent, stepReplica } from '../../../node/core/delivery/replica.ts';
import { createReplica, type Offense, type ReplicaState } from '../../../node/core/delivery/replica-state.ts';
import { createSender, type SenderEvent, type SenderState, stepSender } from '../../../node/core/delivery/sender.ts';
import type { NodeId, WindowFrame } from '../../../node/core/messages.ts';
import { createEventQueue } from '../../../tools/sim/event-queue.ts';
import { createSimRandom, type SimRandom } from '../../../tools/sim/random.ts';

export const windowKey = (node: NodeId, number: number): string => `${node}#${number}`;
const samplesOf = ({ payload }: WindowFrame): string[] => new TextDecoder().decode(payload).match(/\S+/g) ?? [];

function merge(windows: readonly NodeWindow[]): NodeWindow[][] {
  const carried = new TextEncoder().encode(windows.flatMap(({ frame }) => samplesOf(frame)).join(' '));
  return [windows.map(({ node, frame }, index) => ({ node, frame: { ...frame, payload: index === 0 ? carried : new Uint8Array(0) } }))];
}

/** Much faster than Ed25519, and equivalent as long as no test signs as another member. */
function keysOf(self: NodeId): NodeKeys {
  const signatureOf = (node: NodeId, bytes: Uint8Array): Buffer => hash('sha512', Buffer.concat([Buffer.from(node), bytes]), 'buffer');
  return {
    secret: Buffer.from(self),
    sign: (bytes) => signatureOf(self, bytes),
    verify: (node, bytes, signature) => signatureOf(node, bytes).equals(signature),
  };
}

export interface Member {
  readonly id: NodeId;
  /** These two survive a crash. */
  spooled: number;
  readonly log: WindowBatch[];
  incarnation: number;
  isUp: boolean;
  stalledUntilMs: number;
  readonly backlog: (() => void)[];
  view: DeliveryView;
  gate: DeliveryGate;
  sender: SenderState;
  prove: Prover;
  replica: ReplicaState;
  timerAtMs: number;
  /** How many times this member counted the samples of each window. */
  samples: Map<string, number>;
}

export class DeliveryWorld {
  readonly events = createEventQueue();
  readonly random: SimRandom;
  readonly members = new Map<NodeId, Member>();
  readonly refused = new Map<string, number>();
  readonly link = { loss: 0, delayMs: 20, bytesPerMs: 100_000 };
  readonly totals = { retransmitted: 0, syncs: 0, batchBytes: 0 };
  /** Partitioned pairs, as `from>to`. */
  readonly cut = new Set<string>();
  readonly offenses: (Offense & { readonly at: NodeId })[] = [];
  windowBytes = 0;
  budgetBytes = Number.POSITIVE_INFINITY;
  readonly #freeAtMs = new Map<string, number>();

  constructor(seed: number, ids: readonly NodeId[]) {
    this.random = createSimRandom(seed, 1);
    for (const id of ids)
      this.members.set(id, { id, spooled: 0, log: [], incarnation: 0, view: EMPTY_VIEW, backlog: [] } as unknown as Member);
    for (const id of ids) this.start(id);
  }

  member(id: NodeId): Member {
    return this.members.get(id)!;
  }

  runFor(ms: number): void {
    const untilMs = this.events.nowMs + ms;
    this.events.at(untilMs, () => {});
    while (this.events.runNext(untilMs));
  }

  /** Starts a new process with what is on the member's disk. */
  start(id: NodeId): void {
    const member = this.member(id);
    const { nowMs } = this.events;
    member.incarnation += 1;
    member.backlog.length = 0;
    Object.assign(member, { isUp: true, stalledUntilMs: 0, gate: new Map(), samples: new Map(), timerAtMs: Number.POSITIVE_INFINITY });
    member.sender = createSender(member.spooled, nowMs);
    member.prove = createProver('swarm', keysOf(id));
    const limits = { isMember: (node: NodeId) => this.members.has(node), budgetBytes: () => this.budgetBytes };
    const proofs = createProofs('swarm', keysOf(id));
    member.replica = createReplica({ self: id, incarnation: member.incarnation, merge, proofs, ...limits }, nowMs);
    for (const batch of member.log) this.#count(member, applyBatch(member.replica, batch));
    this.setView(id, member.view);
  }

  stall(id: NodeId, forMs: number): void {
    const member = this.member(id);
    member.stalledUntilMs = Math.max(member.stalledUntilMs, this.events.nowMs + forMs);
    this.#after(member, forMs + 0.001, () => {});
  }

  setView(id: NodeId, view: DeliveryView): void {
    const member = this.member(id);
    member.view = view;
    this.#after(member, 0, () => {
      this.#stepSender(member, { type: 'view', view });
      this.#stepReplica(member, { type: 'view', view });
    });
  }

  closeWindow(id: NodeId): void {
    const member = this.member(id);
    if (!member.isUp || this.events.nowMs < member.stalledUntilMs) return;
    member.spooled += 1;
    this.#stepSender(member, { type: 'window-closed', number: member.spooled });
  }

  frameOf(id: NodeId, number: number, aggregator: NodeId | null = null): ProvenFrame {
    const frame = { number, payload: new TextEncoder().encode(windowKey(id, number).padEnd(this.windowBytes)) };
    return { ...frame, proof: this.member(id).prove(frame, aggregator) };
  }

  send(from: NodeId, to: NodeId, message: DeliveryMessage): void {
    const pair = `${from}>${to}`;
    if (from !== to && (this.cut.has(pair) || this.random.bernoulli(this.link.loss))) return;
    const bytes = encodeDelivery(message);
    if (message.type === 'batches') this.totals.batchBytes += bytes.byteLength;
    const sentMs = Math.max(this.events.nowMs, this.#freeAtMs.get(pair) ?? 0) + bytes.byteLength / this.link.bytesPerMs;
    this.#freeAtMs.set(pair, sentMs);
    const member = this.member(to);
    this.#after(member, sentMs - this.events.nowMs + this.link.delayMs, () => this.#receive(member, from, bytes));
  }

  #receive(member: Member, from: NodeId, bytes: Uint8Array): void {
    const arrival = { from, role: 'load' as const, type: deliveryTypeOf(bytes), bytes: bytes.byteLength };
    const rejection = checkArrival(member.gate, member.view, arrival, this.events.nowMs);
    if (rejection !== null) return this.#countRejection(rejection);
    const message = decodeDelivery(bytes);
    if (message === null) throw new Error(`${from} sent a message that does not decode`);
    if (message.type === 'ack') this.#stepSender(member, { type: 'ack', from, ack: message });
    else this.#stepReplica(member, { type: 'message', from, message });
  }

  #countRejection(reason: string): void {
    this.refused.set(reason, (this.refused.get(reason) ?? 0) + 1);
  }

  /** Calls `run` in the member's current process, after any callbacks that a stall has delayed. */
  #after(member: Member, delayMs: number, run: () => void): void {
    const { incarnation } = member;
    this.events.after(delayMs, () => {
      if (!member.isUp || member.incarnation !== incarnation) return;
      member.backlog.push(run);
      if (this.events.nowMs >= member.stalledUntilMs) for (const callback of member.backlog.splice(0)) callback();
    });
  }

  #schedule(member: Member): void {
    const atMs = Math.min(member.sender.wakeAtMs, member.replica.wakeAtMs);
    if (atMs >= member.timerAtMs) return;
    member.timerAtMs = atMs;
    this.#after(member, Math.max(0, atMs - this.events.nowMs) + 0.01, () => {
      if (member.timerAtMs !== atMs) return;
      this.#stepSender(member, { type: 'tick' });
      member.timerAtMs = Number.POSITIVE_INFINITY;
      this.#stepReplica(member, { type: 'tick' });
    });
  }

  #stepSender(member: Member, event: SenderEvent): void {
    for (const { to, header, ranges, isEntrusted } of stepSender(member.sender, event, this.events.nowMs)) {
      const numbers = ranges.flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, index) => first + index));
      if (!header.isFirstOffer) this.totals.retransmitted += numbers.length;
      const parts = splitFrames(numbers.map((number) => this.frameOf(member.id, number, isEntrusted ? to : null)));
      const lastPart = parts.pop() ?? [];
      for (const frames of parts) this.send(member.id, to, { ...header, serial: header.serial - 1, frames });
      this.send(member.id, to, { ...header, frames: lastPart });
    }
    this.#schedule(member);
  }

  #stepReplica(member: Member, event: ReplicaEvent): void {
    const effects = stepReplica(member.replica, event, this.events.nowMs);
    if (effects.write.length > 0) {
      this.totals.syncs += 1;
      // A crash before the sync may leave any prefix of the write on disk.
      const persistedCount = this.random.integer(0, effects.write.length);
      member.log.push(...effects.write.slice(0, persistedCount));
      this.#after(member, 5, () => {
        member.log.push(...effects.write.slice(persistedCount));
        this.#stepReplica(member, { type: 'written' });
      });
    }
    for (const { to, origin, first, last } of effects.sendBatches) {
      const batches = member.log.filter((batch) => batch.origin === origin).slice(first - 1, last);
      this.send(member.id, to, { type: 'batches', batches });
    }
    for (const { to, message } of effects.send) this.send(member.id, to, message);
    for (const reason of effects.refused) this.#countRejection(reason);
    for (const offense of effects.offenses) this.offenses.push({ ...offense, at: member.id });
    this.#count(member, effects.count);
    this.#schedule(member);
  }

  #count(member: Member, groups: readonly ProvenWindowGroup[]): void {
    for (const { frame } of groups.flat()) for (const key of samplesOf(frame)) member.samples.set(key, (member.samples.get(key) ?? 0) + 1);
  }
}
