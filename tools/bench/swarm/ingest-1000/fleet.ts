// Drives the benchmark's senders (sender.ts) through each phase of the run. They share one copy of the voters' log
// entries, from which the production code derives the coordinator and each sender's aggregators.

import { founderOf, type Ticket } from '../../../../bootstrap/ticket.ts';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { receiveEntries } from '../../../../node/core/append.ts';
import { type NodeConfig, timingFor } from '../../../../node/core/config.ts';
import { deliveryViewOf } from '../../../../node/core/delivery/view.ts';
import { noEffects } from '../../../../node/core/events.ts';
import { heldSeq } from '../../../../node/core/log.ts';
import type { Capabilities, Claim, Message } from '../../../../node/core/messages.ts';
import { createNode } from '../../../../node/core/node.ts';
import { lastOwnershipDecision } from '../../../../node/core/owned-shards.ts';
import type { NodeState } from '../../../../node/core/state.ts';
import type { StatusView } from '../../../../node/runtime/control-handler.ts';
import { createRuntimeClock } from '../../../../node/runtime/runtime-clock.ts';
import { createWindowSender, type WindowSender } from '../../../../node/runtime/statistics/window-sender.ts';
import { sleep } from '../../../lab/swarm-harness.ts';
import type { WindowRecording } from './recording.ts';
import { createIngestSender, type IngestSender } from './sender.ts';

export const REGIONS = 6;
const TICK_MS = 10;
const FOLLOW_MS = 500;
const CONCURRENT_CONNECTS = 8;
const clock = createRuntimeClock(monotonicNowMs, wallNowMs);

interface Member {
  readonly sender: IngestSender;
  readonly windows: WindowSender;
  readonly capabilities: Capabilities;
  /** Spreads the senders evenly over each second and each reporting period. */
  readonly phase: number;
  claims: readonly string[];
  reportAtMs: number;
  windowLast: number;
  isDone: boolean;
}

export class SenderFleet {
  /** Holds only the voters' entries, and is never stepped. */
  readonly state: NodeState;
  readonly totals = { windows: 0, checked: 0, retransmitted: 0 };
  readonly #ticket: Ticket;
  readonly #recording: WindowRecording;
  readonly #members: Member[] = [];
  #watcher: IngestSender | null = null;
  #lastStatusAck = { term: 0, heartbeat: 0, offsetMs: 0 };
  #lastRequestMs = 0;
  #lastViewChain: NodeState['chain'] | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(ticket: Ticket, recording: WindowRecording) {
    this.#ticket = ticket;
    this.#recording = recording;
    const config = { self: 'fleet', founder: founderOf(ticket), timing: timingFor(ticket), randomSeed: 1, verifyCommand: () => true };
    this.state = createNode(config as unknown as NodeConfig, clock.nowMs());
  }

  /** Starts following the voters' log. */
  async watch(): Promise<void> {
    const message = (received: Message): void =>
      void (received.type === 'entries' && receiveEntries(this.state, noEffects(), received.entries, null));
    this.#watcher = await createIngestSender(this.#ticket, { message, ack: () => {} });
    await this.#watcher.connect(this.#ticket.seeds[0]!);
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  /** Connects every sender to every voter. The hellos are sent afterwards, so that the run starts only when all are connected. */
  async join(): Promise<void> {
    const { chain, facts } = this.state;
    const addresses = [...chain.voters].map((voter) => facts.hellos.get(voter)!.body.addresses[0]!);
    for (const address of addresses) await this.#watcher?.connect(address);
    const members: Member[] = [];
    let count = 0;
    const connectNext = async (): Promise<void> => {
      while (count < this.#ticket.expectNodes) {
        const member = await this.#createMember(count++);
        for (const address of addresses) await member.sender.connect(address);
        members.push(member);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_CONNECTS }, connectNext));
    for (const member of members) {
      const { sender, capabilities } = member;
      sender.append('hello', { incarnation: 1, voter: false, role: 'load', capabilities, addresses: [], version: 'ingest-1000' });
      this.#members.push(member);
      await sleep(TICK_MS);
    }
  }

  /** Claims the shards that the coordinator's status assigns to each sender, and reports them ready. */
  async claim({ nodes, shardMap }: StatusView): Promise<void> {
    const decision = lastOwnershipDecision(this.state)!;
    const claims = shardMap.epochs.map((epoch, shard): Claim => ({ shard, epoch }));
    const byOwner = Map.groupBy(claims, ({ shard }) => nodes[shardMap.owners[shard]!]?.node);
    for (const member of this.#members) {
      const ownClaims = byOwner.get(member.sender.id) ?? [];
      member.claims = ownClaims.map(({ shard, epoch }) => `${shard}.${epoch}`);
      member.sender.append('claim', { decision, claims: ownClaims });
      member.sender.append('ready', { decision, problem: null });
      await sleep(TICK_MS);
    }
  }

  /** Returns the time since T0, which is negative before T0, or null if T0 has not been decided. */
  sinceT0Ms(): number | null {
    const { t0SwarmMs } = this.state.chain;
    return t0SwarmMs === null ? null : clock.nowMs() + this.#lastStatusAck.offsetMs - t0SwarmMs;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    for (const { windows } of this.#members) windows.stop();
    await Promise.all([this.#watcher?.stop(), ...this.#members.map(({ sender }) => sender.stop())]);
  }

  async #createMember(index: number): Promise<Member> {
    const sender = await createIngestSender(this.#ticket, {
      message: (message) => this.#onMessage(message),
      ack: (from, ack) => windows.ack(from, ack),
    });
    const windows = createWindowSender({
      clock,
      windowLast: 0,
      readSpool: async (first, last) => {
        this.totals.retransmitted += last - first + 1;
        return Array.from({ length: last - first + 1 }, (_, offset) => this.#replay(member, first + offset).frame);
      },
      prove: sender.prove,
      send: sender.sendDelivery,
      onConfirmed: () => {},
      onFailure: (message) => {
        throw new Error(message);
      },
    });
    const labels = { vendor: 'aws', region: `region-${index % REGIONS}` };
    const capabilities = { types: ['http', 'sip', 'webrtc'], cores: 8, memoryMb: 8192, capacityMillicores: 8000, labels };
    const phase = index / this.#ticket.expectNodes;
    const member: Member = { sender, windows, capabilities, phase, claims: [], reportAtMs: 0, windowLast: 0, isDone: false };
    return member;
  }

  #onMessage(message: Message): void {
    if (message.type !== 'status-ack') return;
    const { term, heartbeat, swarmMs } = message;
    const isNewer = term > this.#lastStatusAck.term || (term === this.#lastStatusAck.term && heartbeat > this.#lastStatusAck.heartbeat);
    if (isNewer) this.#lastStatusAck = { term, heartbeat, offsetMs: swarmMs - clock.nowMs() };
  }

  #replay({ phase, claims }: Member, number: number): ReturnType<WindowRecording['replay']> {
    const startMs = Math.round((this.state.chain.t0SwarmMs ?? 0) + (number - 1 + phase) * 1000);
    return this.#recording.replay(Math.round(phase * this.#ticket.expectNodes), number, startMs, claims);
  }

  /** Requests the new entries of all voters from every voter. */
  #requestEntries(): void {
    const { chain, log } = this.state;
    const after = Object.fromEntries([...chain.votersEver].map((voter) => [voter, heldSeq(log, voter)]));
    for (const voter of chain.voters) this.#watcher?.send(voter, { type: 'want', after, full: false });
  }

  #closeWindows(member: Member, sinceT0Ms: number): void {
    if (member.isDone || sinceT0Ms < (member.windowLast + 1 + member.phase) * 1000) return;
    const { frame, checked } = this.#replay(member, ++member.windowLast);
    this.totals.windows += 1;
    this.totals.checked += checked;
    member.windows.closed(frame);
    member.isDone = this.state.chain.phase !== 'running';
    if (member.isDone) member.sender.append('done', { windowLast: member.windowLast, teardownFailures: 0 });
  }

  #tick(): void {
    const { state } = this;
    const { coordinator, chain, config } = state;
    const nowMs = clock.nowMs();
    if (nowMs - this.#lastRequestMs >= FOLLOW_MS) {
      this.#lastRequestMs = nowMs;
      this.#requestEntries();
    }
    if (coordinator === null) return;
    const sinceT0Ms = this.sinceT0Ms();
    const isViewStale = sinceT0Ms !== null && this.#lastViewChain !== chain;
    if (isViewStale) this.#lastViewChain = chain;
    const periodMs = config.timing.statusReportMs;
    for (const member of this.#members) {
      const { sender, capabilities, phase } = member;
      if (isViewStale) member.windows.view(deliveryViewOf({ ...state, config: { ...config, self: sender.id, capabilities } }, true));
      if (sinceT0Ms !== null) this.#closeWindows(member, sinceT0Ms);
      if (nowMs < member.reportAtMs) continue;
      member.reportAtMs = (Math.floor(nowMs / periodMs - phase) + 1 + phase) * periodMs;
      const heartbeat = this.#lastStatusAck.term === coordinator.term ? this.#lastStatusAck.heartbeat : 0;
      sender.send(coordinator.node, { type: 'status-report', term: coordinator.term, heartbeat, sentMs: nowMs });
    }
  }
}
