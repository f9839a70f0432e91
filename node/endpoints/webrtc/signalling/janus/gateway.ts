// The core API of Janus on one WebSocket: a session that is kept alive, requests matched with their answers by
// transaction, and events brought to the handle that they are for.

import type { Dialogue, Question } from '../../dialogue.ts';
import { Fault, targetFault } from '../../fault.ts';
import { type Message, readMessage } from './messages.ts';

export interface Request {
  readonly janus: string;
  readonly [key: string]: unknown;
}

export interface Terms {
  /** Janus acknowledges what a plugin will answer later; for some requests that is all there is to wait for. */
  readonly isAckEnough?: boolean;
  /** Code of an error that is an answer like others. */
  readonly tolerated?: number;
}

/** Janus forgets a session after 60 s without a word; its own client speaks so often. */
const KEEP_ALIVE_MS = 25_000;

export class Gateway {
  url = '';
  readonly #dialogue: Dialogue;
  readonly #asked = new Map<string, Terms & { readonly name: string; readonly question: Question<Message> }>();
  readonly #handles = new Map<number | undefined, (message: Message) => void>();
  #credentials: object = {};
  #sessionId: number | undefined;
  #transactions = 0;
  #isLeaving = false;

  constructor(dialogue: Dialogue) {
    this.#dialogue = dialogue;
  }

  async open(url: string, credentials: object): Promise<void> {
    this.url = url;
    this.#credentials = credentials;
    await this.#dialogue.connect({ url, subprotocols: ['janus-protocol'], onMessage: (data) => this.#receive(readMessage(data)) });
    this.#sessionId = await this.#make({ janus: 'create' });
    this.#dialogue.every(KEEP_ALIVE_MS, () => this.request('keep alive', { janus: 'keepalive' }, { isAckEnough: true }));
  }

  /** `listener` hears all of the handle, answers too, in the order in which it came. */
  async attach(plugin: string, listener: (message: Message) => void): Promise<number> {
    const id = await this.#make({ janus: 'attach', plugin: `janus.plugin.${plugin}` });
    this.#handles.set(id, listener);
    return id;
  }

  request(name: string, request: Request, terms: Terms = {}): Promise<Message> {
    if (this.#isLeaving) throw new Fault(null);
    const question = this.#dialogue.ask<Message>(name);
    this.#asked.set(this.tell(request), { ...terms, name, question });
    return question.answer;
  }

  /** Returns the transaction. */
  tell(request: Request): string {
    const transaction = String(++this.#transactions);
    this.#dialogue.send(JSON.stringify({ ...request, ...this.#credentials, session_id: this.#sessionId, transaction }));
    return transaction;
  }

  async close(): Promise<void> {
    // What is under way fails with the session, and by no fault of the server.
    this.#handles.clear();
    this.#asked.clear();
    const destroying = this.#sessionId === undefined ? null : this.request('leave', { janus: 'destroy' });
    this.#isLeaving = true;
    await destroying;
  }

  async #make(request: Request): Promise<number> {
    const { data } = await this.request(request.janus, request);
    if (data === undefined) throw targetFault('garbage', `${request.janus} was answered without an id`);
    return data.id;
  }

  #receive(message: Message): void {
    const { janus, transaction = '', sender, error, plugindata } = message;
    if (janus === 'timeout') throw targetFault('hung-up', 'Janus has let the session run out');
    const asked = this.#asked.get(transaction);
    if (asked !== undefined && (janus !== 'ack' || asked.isAckEnough)) {
      this.#asked.delete(transaction);
      const code = error?.code ?? plugindata?.data.error_code;
      if (code !== undefined && code !== asked.tolerated)
        return asked.question.reject(targetFault(`janus-${code}`, `${asked.name}: ${error?.reason ?? plugindata?.data.error}`));
      asked.question.resolve(message);
    }
    this.#handles.get(sender)?.(message);
  }
}
