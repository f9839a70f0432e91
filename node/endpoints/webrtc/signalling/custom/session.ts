// Executes the steps of custom signaling for one visit. Captures named offer, answer and candidate go to the peer
// connection, and speaker and talkers to the speaker turns. Captures are taken as soon as a message arrives, so that
// the next message can be matched against them. Replies are sent in order.

import { parseJson } from '../../../../base/json-path.ts';
import type { TemplateValues } from '../../../../plan/template.ts';
import { type CheckedResponse, lazyJson } from '../../../../protocols/http/checks.ts';
import type { Peer } from '../../../../protocols/webrtc/types.ts';
import type { IncomingWebSocketMessage } from '../../../../protocols/websocket/incoming.ts';
import type { PendingRequest } from '../../signaling-client.ts';
import { TrickleBuffer, type TrickleCandidate } from '../../trickle.ts';
import type { SignalingHost, SignalingSession } from '../../types.ts';
import { requireDescription, VisitError, visitGeneratorError, visitTargetError } from '../../visit-error.ts';
import type { CustomScript, CustomStep } from './compile.ts';

interface PeerState {
  readonly peer: Peer;
  readonly trickle: TrickleBuffer;
  /** The server's latest offer. */
  offer?: string;
}

/** Number of recent messages kept for a step that has not started waiting yet. */
const EARLY_MAX = 32;

export class CustomSession implements SignalingSession {
  readonly outlivesConnections: boolean;
  readonly #script: CustomScript;
  readonly #stage: SignalingHost;
  /** The participant's variables and the captured values. */
  readonly #values: Record<string, string>;
  readonly #sides = new Map<CustomStep['peer'], PeerState>();
  readonly #waiting = new Map<PendingRequest<void>, CustomStep>();
  /** Messages that no step has consumed. Null once the join steps are complete. */
  #early: IncomingWebSocketMessage[] | null = [];
  #connecting: Promise<void> | null = null;
  /** The URL contacted last. */
  #url = '';
  #isLeaving = false;

  constructor(script: CustomScript, stage: SignalingHost) {
    this.outlivesConnections = script.socket === undefined;
    this.#script = script;
    this.#stage = stage;
    this.#values = { ...stage.client.values };
  }

  async join(): Promise<void> {
    const { steps, keepAlive } = this.#script;
    for (const step of steps) await this.#perform(step);
    this.#early = null;
    await this.#connect();
    if (keepAlive !== undefined) this.#stage.client.every(keepAlive.everyMs, () => this.#perform(keepAlive.step));
  }

  async restartIce(): Promise<void> {
    for (const step of this.#script.restart) await this.#perform(step);
  }

  async leave(): Promise<void> {
    this.#isLeaving = true;
    // The `goodbye` steps depend on values that the join steps captured.
    if (this.#early === null) for (const step of this.#script.goodbye) await this.#perform(step);
  }

  async #perform(step: CustomStep, own: TemplateValues = {}): Promise<void> {
    const { client } = this.#stage;
    const { call, message, until, description } = step;
    if (this.#isLeaving && !this.#script.goodbye.includes(step)) throw new VisitError(null);
    if (call === null) await this.#connect();
    else this.#url = call.url.render(this.#values) ?? call.url.source;
    const sdp = description === undefined ? {} : { [`sdp.${description}`]: await this.#describe(step, own) };
    const values = { ...this.#values, ...own, ...sdp };
    if (call !== null) this.#applyCaptures(step, await client.call(call, values));
    if (message !== null) client.send(client.render(message, values));
    if (description !== undefined) this.#peerState(step).trickle.release();
    if (until !== null) await this.#wait(step);
  }

  #describe(step: CustomStep, own: TemplateValues): Promise<string> {
    const side = this.#peerState(step);
    side.trickle.hold();
    if (step.description === 'offer') return requireDescription(side.peer.offer({ restartsIce: this.#script.restart.includes(step) }));
    const offer = own['captured.offer'] ?? side.offer;
    if (offer === undefined) throw visitGeneratorError('cannot-render', `${step.name}: no offer was captured before this answer`);
    return requireDescription(side.peer.answer(offer));
  }

  async #wait(step: CustomStep): Promise<void> {
    const early = this.#early ?? [];
    // A message that arrived before a request cannot be its response.
    const index = step.message === null ? early.findIndex((message) => step.until?.(message, this.#values, {})) : -1;
    if (index >= 0) return void this.#capture(step, early.splice(index, 1)[0] as IncomingWebSocketMessage);
    const question = this.#stage.client.expectResponse(step.name);
    this.#waiting.set(question, step);
    await question.response;
  }

  #connect(): Promise<void> | null {
    const { socket } = this.#script;
    const { client } = this.#stage;
    if (socket === undefined || this.#connecting !== null) return this.#connecting;
    this.#url = client.render(socket.url, this.#values);
    this.#connecting = client.connect({
      url: this.#url,
      headers: socket.headers.flatMap(([name, value]) => [name, client.render(value, this.#values)]),
      subprotocols: socket.subprotocols,
      onMessage: (data) => this.#receive(data.toString()),
    });
    return this.#connecting;
  }

  #receive(text: string): void {
    const { failWhen, replies } = this.#script;
    // Protocols such as Socket.IO prefix their JSON with numbers.
    const message = { text, json: lazyJson(text.replace(/^\d+(?=[[{])/, '')) };
    if (!this.#isLeaving && failWhen?.(message, this.#values, {})) {
      const fault = visitTargetError('refused', `the server sent ${text}`);
      for (const question of this.#waiting.keys()) question.reject(fault);
      throw fault;
    }
    for (const [question, step] of this.#waiting) {
      if (!step.until?.(message, this.#values, {})) continue;
      this.#waiting.delete(question);
      this.#capture(step, message);
      return question.resolve();
    }
    if (this.#early !== null && this.#early.push(message) > EARLY_MAX) this.#early.shift();
    for (const reply of replies) {
      if (this.#isLeaving || !reply.when(message, this.#values, {})) continue;
      const captured = this.#capture(reply, message);
      if (reply.call !== null || reply.message !== null) this.#stage.client.queue(() => this.#perform(reply, captured));
    }
  }

  #capture(step: CustomStep, message: IncomingWebSocketMessage): TemplateValues {
    const seen: CheckedResponse = {
      ...message,
      status: 0,
      durationMs: 0,
      headers: () => ({}),
      random: this.#stage.rng.float,
      render: (template) => template.render(this.#values),
    };
    const captured: Record<string, string> = {};
    for (const { name, key, description, extract, isOptional } of step.captures) {
      const value = extract(seen);
      if (value !== undefined) captured[key] = value;
      else if (!isOptional) throw visitTargetError(`capture-failed:${name}`, `${step.name}: nothing at ${description} in ${message.text}`);
    }
    this.#applyCaptures(step, captured);
    return captured;
  }

  #applyCaptures(step: CustomStep, captured: TemplateValues): void {
    const { turns, name } = this.#stage;
    const { 'captured.offer': offer, 'captured.answer': answer, 'captured.candidate': candidate } = captured;
    Object.assign(this.#values, captured);
    if (offer !== undefined) this.#peerState(step).offer = offer;
    if (answer !== undefined) this.#peerState(step).peer.applyAnswer(answer);
    if (candidate !== undefined) this.#peerState(step).peer.addCandidate(candidate === '' ? null : candidate);
    if (turns === null) return;
    const talkers = parseJson(captured['captured.talkers'] ?? 'null');
    if (Array.isArray(talkers)) turns.talkers = () => talkers.filter((each) => typeof each === 'string');
    if (captured['captured.speaker'] === name) turns.onActiveSpeaker();
  }

  #peerState({ peer: which }: CustomStep): PeerState {
    const known = this.#sides.get(which);
    if (known !== undefined) return known;
    const { receives, receiver } = this.#script;
    const steps = this.#script.trickle.filter(({ peer }) => peer === which);
    const trickle = new TrickleBuffer((candidates) => this.#stage.client.queue(() => this.#trickle(steps, candidates)));
    const peer = this.#stage.openPeer({
      isSending: which === 'first',
      isLate: which === 'second',
      ...(which === receiver && { receives }),
      url: this.#url,
      onCandidate: steps.length === 0 ? undefined : trickle.add,
    });
    const side = { peer, trickle };
    this.#sides.set(which, side);
    return side;
  }

  async #trickle(steps: readonly CustomStep[], candidates: readonly TrickleCandidate[]): Promise<void> {
    for (const { line, mid } of candidates) {
      if (line !== null) for (const step of steps) await this.#perform(step, { candidate: line, 'candidate.mid': mid });
    }
  }
}
