// Executes the steps of custom signaling for one visit. Captures named offer, answer and candidate go to the peer
// connection, and speaker and talkers to the speaker turns. Captures are taken as soon as a message arrives, so that
// the next message can be matched against them. Replies are sent in order.

import { parseJson } from '../../../../base/json-path.ts';
import { type Answer, lazyJson } from '../../../../http/checks.ts';
import type { Values } from '../../../../plan/template.ts';
import type { Peer } from '../../../../webrtc/types.ts';
import type { Incoming } from '../../../../websocket/incoming.ts';
import type { Question } from '../../dialogue.ts';
import { described, Fault, generatorFault, targetFault } from '../../fault.ts';
import { type Candidate, Trickle } from '../../trickle.ts';
import type { Session, Stage } from '../../types.ts';
import type { Script, Step } from './compile.ts';

interface Side {
  readonly peer: Peer;
  readonly trickle: Trickle;
  /** The server's latest offer. */
  offer?: string;
}

/** Number of recent messages kept for a step that has not started waiting yet. */
const EARLY_MAX = 32;

export class CustomSession implements Session {
  readonly outlivesConnections: boolean;
  readonly #script: Script;
  readonly #stage: Stage;
  /** The participant's variables and the captured values. */
  readonly #values: Record<string, string>;
  readonly #sides = new Map<Step['peer'], Side>();
  readonly #waiting = new Map<Question<void>, Step>();
  /** Messages that no step has consumed. Null once the join steps are complete. */
  #early: Incoming[] | null = [];
  #connecting: Promise<void> | null = null;
  /** The URL contacted last. */
  #url = '';
  #isLeaving = false;

  constructor(script: Script, stage: Stage) {
    this.outlivesConnections = script.socket === undefined;
    this.#script = script;
    this.#stage = stage;
    this.#values = { ...stage.dialogue.values };
  }

  async join(): Promise<void> {
    const { steps, keepAlive } = this.#script;
    for (const step of steps) await this.#perform(step);
    this.#early = null;
    await this.#connect();
    if (keepAlive !== undefined) this.#stage.dialogue.every(keepAlive.everyMs, () => this.#perform(keepAlive.step));
  }

  async restartIce(): Promise<void> {
    for (const step of this.#script.restart) await this.#perform(step);
  }

  async leave(): Promise<void> {
    this.#isLeaving = true;
    // The `goodbye` steps depend on values that the join steps captured.
    if (this.#early === null) for (const step of this.#script.goodbye) await this.#perform(step);
  }

  async #perform(step: Step, own: Values = {}): Promise<void> {
    const { dialogue } = this.#stage;
    const { call, message, until, description } = step;
    if (this.#isLeaving && !this.#script.goodbye.includes(step)) throw new Fault(null);
    if (call === null) await this.#connect();
    else this.#url = call.url.render(this.#values) ?? call.url.source;
    const sdp = description === undefined ? {} : { [`sdp.${description}`]: await this.#describe(step, own) };
    const values = { ...this.#values, ...own, ...sdp };
    if (call !== null) this.#keep(step, await dialogue.call(call, values));
    if (message !== null) dialogue.send(dialogue.render(message, values));
    if (description !== undefined) this.#side(step).trickle.release();
    if (until !== null) await this.#wait(step);
  }

  #describe(step: Step, own: Values): Promise<string> {
    const side = this.#side(step);
    side.trickle.hold();
    if (step.description === 'offer') return described(side.peer.offer({ restartsIce: this.#script.restart.includes(step) }));
    const offer = own['captured.offer'] ?? side.offer;
    if (offer === undefined) throw generatorFault('cannot-render', `${step.name}: no offer was captured before this answer`);
    return described(side.peer.answer(offer));
  }

  async #wait(step: Step): Promise<void> {
    const early = this.#early ?? [];
    // A message that arrived before a request cannot be its response.
    const index = step.message === null ? early.findIndex((message) => step.until?.(message, this.#values, {})) : -1;
    if (index >= 0) return void this.#capture(step, early.splice(index, 1)[0] as Incoming);
    const question = this.#stage.dialogue.ask(step.name);
    this.#waiting.set(question, step);
    await question.answer;
  }

  #connect(): Promise<void> | null {
    const { socket } = this.#script;
    const { dialogue } = this.#stage;
    if (socket === undefined || this.#connecting !== null) return this.#connecting;
    this.#url = dialogue.render(socket.url, this.#values);
    this.#connecting = dialogue.connect({
      url: this.#url,
      headers: socket.headers.flatMap(([name, value]) => [name, dialogue.render(value, this.#values)]),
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
      const fault = targetFault('refused', `the server sent ${text}`);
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
      if (reply.call !== null || reply.message !== null) this.#stage.dialogue.queue(() => this.#perform(reply, captured));
    }
  }

  #capture(step: Step, message: Incoming): Values {
    const seen: Answer = {
      ...message,
      status: 0,
      durationMs: 0,
      headers: () => ({}),
      random: this.#stage.rng.float,
      fill: (template) => template.render(this.#values),
    };
    const captured: Record<string, string> = {};
    for (const { name, key, says, take, isOptional } of step.captures) {
      const value = take(seen);
      if (value !== undefined) captured[key] = value;
      else if (!isOptional) throw targetFault(`capture-failed:${name}`, `${step.name}: nothing at ${says} in ${message.text}`);
    }
    this.#keep(step, captured);
    return captured;
  }

  #keep(step: Step, captured: Values): void {
    const { turns, name } = this.#stage;
    const { 'captured.offer': offer, 'captured.answer': answer, 'captured.candidate': candidate } = captured;
    Object.assign(this.#values, captured);
    if (offer !== undefined) this.#side(step).offer = offer;
    if (answer !== undefined) this.#side(step).peer.takeAnswer(answer);
    if (candidate !== undefined) this.#side(step).peer.addCandidate(candidate === '' ? null : candidate);
    if (turns === null) return;
    const talkers = parseJson(captured['captured.talkers'] ?? 'null');
    if (Array.isArray(talkers)) turns.talkers = () => talkers.filter((each) => typeof each === 'string');
    if (captured['captured.speaker'] === name) turns.named();
  }

  #side({ peer: which }: Step): Side {
    const known = this.#sides.get(which);
    if (known !== undefined) return known;
    const { receives, receiver } = this.#script;
    const steps = this.#script.trickle.filter(({ peer }) => peer === which);
    const trickle = new Trickle((candidates) => this.#stage.dialogue.queue(() => this.#trickle(steps, candidates)));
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

  async #trickle(steps: readonly Step[], candidates: readonly Candidate[]): Promise<void> {
    for (const { line, mid } of candidates) {
      if (line !== null) for (const step of steps) await this.#perform(step, { candidate: line, 'candidate.mid': mid });
    }
  }
}
