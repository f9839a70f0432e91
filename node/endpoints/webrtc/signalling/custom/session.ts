// Executes the steps of custom signaling for one visit. Captures named offer, answer and candidate go to the peer
// connection, and speaker and talkers to the speaker turns. Captures are taken as soon as a message arrives, so that
// the next message can be matched against them. Replies are sent in order.

import { parseJson } from '../../../../base/json-path.ts';
import type { TemplateValues } from '../../../../plan/template.ts';
import { noteCandidates } from '../../../../protocols/http/capture-candidates.ts';
import { type CheckedResponse, lazyJson } from '../../../../protocols/http/checks.ts';
import type { PeerConnection } from '../../../../protocols/webrtc/peer.ts';
import type { IncomingWebSocketMessage } from '../../../../protocols/websocket/incoming.ts';
import type { PendingRequest } from '../../signaling-client.ts';
import { TrickleBuffer, type TrickleCandidate } from '../../trickle.ts';
import type { SignalingHost, SignalingSession } from '../../types.ts';
import { requireDescription, VisitError, visitGeneratorError, visitTargetError } from '../../visit-error.ts';
import type { CustomScript, CustomStep } from './compile.ts';

interface PeerState {
  readonly peer: PeerConnection;
  readonly trickle: TrickleBuffer;
  /** The server's latest offer. */
  offer?: string;
}

/** Number of recent messages kept for a step that has not started waiting yet. */
const BUFFERED_MESSAGES_MAX = 32;

export class CustomSession implements SignalingSession {
  readonly outlivesConnections: boolean;
  readonly #script: CustomScript;
  readonly #host: SignalingHost;
  /** The participant's variables and the captured values. */
  readonly #values: Record<string, string>;
  readonly #peerStates = new Map<CustomStep['peer'], PeerState>();
  readonly #waiting = new Map<PendingRequest<void>, CustomStep>();
  /** Messages that no step has consumed. Null once the join steps are complete. */
  #bufferedMessages: IncomingWebSocketMessage[] | null = [];
  #connecting: Promise<void> | null = null;
  /** The URL contacted last. */
  #url = '';
  #isLeaving = false;

  constructor(script: CustomScript, host: SignalingHost) {
    this.outlivesConnections = script.socket === undefined;
    this.#script = script;
    this.#host = host;
    this.#values = { ...host.client.values };
  }

  async join(): Promise<void> {
    const { steps, keepAlive } = this.#script;
    for (const step of steps) await this.#perform(step);
    this.#bufferedMessages = null;
    await this.#connect();
    if (keepAlive !== undefined) this.#host.client.every(keepAlive.everyMs, () => this.#perform(keepAlive.step));
  }

  async restartIce(): Promise<void> {
    for (const step of this.#script.restart) await this.#perform(step);
  }

  async leave(): Promise<void> {
    this.#isLeaving = true;
    // The `onClose` steps depend on values that the join steps captured.
    if (this.#bufferedMessages === null) for (const step of this.#script.onClose) await this.#perform(step);
  }

  async #perform(step: CustomStep, extraValues: TemplateValues = {}): Promise<void> {
    const { client } = this.#host;
    const { call, message, until, description } = step;
    if (this.#isLeaving && !this.#script.onClose.includes(step)) throw new VisitError(null);
    if (call === null) await this.#connect();
    else this.#url = call.url.render(this.#values) ?? call.url.source;
    const sdp = description === undefined ? {} : { [`sdp.${description}`]: await this.#createDescription(step, extraValues) };
    const values = { ...this.#values, ...extraValues, ...sdp };
    if (call !== null) this.#applyCaptures(step, await client.call(call, values));
    if (message !== null) client.send(client.render(message, values));
    if (description !== undefined) this.#peerState(step).trickle.release();
    if (until !== null) await this.#waitForMessage(step);
  }

  #createDescription(step: CustomStep, extraValues: TemplateValues): Promise<string> {
    const peerState = this.#peerState(step);
    peerState.trickle.hold();
    if (step.description === 'offer') return requireDescription(peerState.peer.offer({ restartsIce: this.#script.restart.includes(step) }));
    const offer = extraValues['captured.offer'] ?? peerState.offer;
    if (offer === undefined) throw visitGeneratorError('cannot-render', `${step.name}: no offer was captured before this answer`);
    return requireDescription(peerState.peer.answer(offer));
  }

  async #waitForMessage(step: CustomStep): Promise<void> {
    const buffered = this.#bufferedMessages ?? [];
    // A message that arrived before a request cannot be its response.
    const index = step.message === null ? buffered.findIndex((message) => step.until?.(message, this.#values, {})) : -1;
    if (index >= 0) return void this.#capture(step, buffered.splice(index, 1)[0] as IncomingWebSocketMessage);
    const pending = this.#host.client.expectResponse(step.name);
    this.#waiting.set(pending, step);
    await pending.response;
  }

  #connect(): Promise<void> | null {
    const { socket } = this.#script;
    const { client } = this.#host;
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
      const error = visitTargetError('refused', `the server sent ${text}`);
      for (const pending of this.#waiting.keys()) pending.reject(error);
      throw error;
    }
    for (const [pending, step] of this.#waiting) {
      if (!step.until?.(message, this.#values, {})) continue;
      this.#waiting.delete(pending);
      this.#capture(step, message);
      return pending.resolve();
    }
    if (this.#bufferedMessages !== null && this.#bufferedMessages.push(message) > BUFFERED_MESSAGES_MAX) this.#bufferedMessages.shift();
    for (const reply of replies) {
      if (this.#isLeaving || !reply.when(message, this.#values, {})) continue;
      const captured = this.#capture(reply, message);
      if (reply.call !== null || reply.message !== null) this.#host.client.queue(() => this.#perform(reply, captured));
    }
  }

  #capture(step: CustomStep, message: IncomingWebSocketMessage): TemplateValues {
    const response: CheckedResponse = {
      ...message,
      status: 0,
      durationMs: 0,
      headers: () => ({}),
      random: this.#host.rng.float,
      render: (template) => template.render(this.#values),
    };
    const captured: Record<string, string> = {};
    for (const { name, key, description, extract, isOptional } of step.captures) {
      const value = extract(response);
      if (value !== undefined) captured[key] = value;
      if (value !== undefined || isOptional) continue;
      noteCandidates(step.captures, response, this.#host.client);
      throw visitTargetError(`capture-failed:${name}`, `${step.name}: nothing at ${description} in ${message.text}`);
    }
    for (const [key, value] of Object.entries(captured)) this.#host.client.noteValue(key, value);
    this.#applyCaptures(step, captured);
    return captured;
  }

  #applyCaptures(step: CustomStep, captured: TemplateValues): void {
    const { turns, name } = this.#host;
    const { 'captured.offer': offer, 'captured.answer': answer, 'captured.candidate': candidate } = captured;
    Object.assign(this.#values, captured);
    if (offer !== undefined) this.#peerState(step).offer = offer;
    if (answer !== undefined) this.#peerState(step).peer.applyAnswer(answer);
    if (candidate !== undefined) this.#peerState(step).peer.addCandidate(candidate === '' ? null : candidate);
    if (turns === null) return;
    const talkers = parseJson(captured['captured.talkers'] ?? 'null');
    if (Array.isArray(talkers)) turns.talkers = () => talkers.filter((talker) => typeof talker === 'string');
    if (captured['captured.speaker'] === name) turns.onActiveSpeaker();
  }

  #peerState({ peer: peerName }: CustomStep): PeerState {
    const existing = this.#peerStates.get(peerName);
    if (existing !== undefined) return existing;
    const { receives, receiver, replies } = this.#script;
    const describes = ({ peer, description }: CustomStep): boolean => peer === peerName && description !== undefined;
    const isRenegotiated = replies.some(describes) || this.#script.steps.filter(describes).length > 1;
    const steps = this.#script.trickle.filter(({ peer }) => peer === peerName);
    const trickle = new TrickleBuffer((candidates) => this.#host.client.queue(() => this.#sendCandidates(steps, candidates)));
    const peer = this.#host.openPeer({
      isSending: peerName === 'first',
      isLate: peerName === 'second',
      ...(peerName === receiver && { receives, isRenegotiated }),
      url: this.#url,
      onCandidate: steps.length === 0 ? undefined : trickle.add,
    });
    const peerState = { peer, trickle };
    this.#peerStates.set(peerName, peerState);
    return peerState;
  }

  async #sendCandidates(steps: readonly CustomStep[], candidates: readonly TrickleCandidate[]): Promise<void> {
    for (const { line, mid } of candidates) {
      if (line !== null) for (const step of steps) await this.#perform(step, { candidate: line, 'candidate.mid': mid });
    }
  }
}
