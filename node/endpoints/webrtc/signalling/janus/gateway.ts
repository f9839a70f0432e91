// Client for the Janus core API on one WebSocket. It keeps the session alive, matches responses to requests by
// transaction, and routes events to their handles.

import type { Dialogue, Question } from '../../dialogue.ts';
import { Fault, targetFault } from '../../fault.ts';
import { type Message, readMessage } from './messages.ts';

export interface Request {
  readonly janus: string;
  readonly [key: string]: unknown;
}

export interface Terms {
  /** Treats the acknowledgment as the response. Janus normally acknowledges first, and the plugin responds later. */
  readonly isAckEnough?: boolean;
  /** An error code to treat as a normal response. */
  readonly tolerated?: number;
}

/** Janus drops a session after 60 s of inactivity. Its JavaScript client uses this interval. */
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

  /** `listener` receives all messages for the handle, including responses, in arrival order. */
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

  /** Sends a request without waiting for a response. Returns the transaction ID. */
  tell(request: Request): string {
    const transaction = String(++this.#transactions);
    this.#dialogue.send(JSON.stringify({ ...request, ...this.#credentials, session_id: this.#sessionId, transaction }));
    return transaction;
  }

  async close(): Promise<void> {
    // Pending requests fail when the session is destroyed, which is not a server error.
    this.#handles.clear();
    this.#asked.clear();
    const destroying = this.#sessionId === undefined ? null : this.request('leave', { janus: 'destroy' });
    this.#isLeaving = true;
    await destroying;
  }

  async #make(request: Request): Promise<number> {
    const { data } = await this.request(request.janus, request);
    if (data === undefined) throw targetFault('garbage', `the response to ${request.janus} has no id`);
    return data.id;
  }

  #receive(message: Message): void {
    const { janus, transaction = '', sender, error, plugindata } = message;
    if (janus === 'timeout') throw targetFault('hung-up', 'the Janus session timed out');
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
