// Client for the Janus core API on one WebSocket. It keeps the session alive, matches responses to requests by
// transaction, and routes events to their handles.

import type { PendingRequest, SignalingClient } from '../../signaling-client.ts';
import { VisitError, visitTargetError } from '../../visit-error.ts';
import { type JanusMessage, parseJanusMessage } from './messages.ts';

export interface JanusRequest {
  readonly janus: string;
  readonly [key: string]: unknown;
}

export interface JanusRequestOptions {
  /** Treats the acknowledgment as the response. Janus normally acknowledges first, and the plugin responds later. */
  readonly isAckEnough?: boolean;
  /** An error code to treat as a normal response. */
  readonly toleratedCode?: number;
}

/** Janus drops a session after 60 s of inactivity. Its JavaScript client uses this interval. */
const KEEP_ALIVE_MS = 25_000;

export class JanusGateway {
  url = '';
  readonly #client: SignalingClient;
  readonly #pending = new Map<
    string,
    JanusRequestOptions & { readonly name: string; readonly pendingRequest: PendingRequest<JanusMessage> }
  >();
  readonly #handles = new Map<number | undefined, (message: JanusMessage) => void>();
  #credentials: object = {};
  #sessionId: number | undefined;
  #transactionCount = 0;
  #isLeaving = false;

  constructor(client: SignalingClient) {
    this.#client = client;
  }

  async open(url: string, credentials: object): Promise<void> {
    this.url = url;
    this.#credentials = credentials;
    await this.#client.connect({ url, subprotocols: ['janus-protocol'], onMessage: (data) => this.#receive(parseJanusMessage(data)) });
    this.#sessionId = await this.#createAndGetId({ janus: 'create' });
    this.#client.every(KEEP_ALIVE_MS, () => this.request('keep alive', { janus: 'keepalive' }, { isAckEnough: true }));
  }

  /** `listener` receives all messages for the handle, including responses, in arrival order. */
  async attach(plugin: string, listener: (message: JanusMessage) => void): Promise<number> {
    const id = await this.#createAndGetId({ janus: 'attach', plugin: `janus.plugin.${plugin}` });
    this.#handles.set(id, listener);
    // Most lines of Janus's log name the handle. The ID of the session is a credential.
    this.#client.history?.identify('sessionId', id);
    return id;
  }

  request(name: string, request: JanusRequest, options: JanusRequestOptions = {}): Promise<JanusMessage> {
    if (this.#isLeaving) throw new VisitError(null);
    const pendingRequest = this.#client.expectResponse<JanusMessage>(name);
    this.#pending.set(this.send(request), { ...options, name, pendingRequest });
    return pendingRequest.response;
  }

  /** Sends a request without waiting for a response. Returns the transaction ID. */
  send(request: JanusRequest): string {
    const transaction = String(++this.#transactionCount);
    this.#client.send(JSON.stringify({ ...request, ...this.#credentials, session_id: this.#sessionId, transaction }));
    return transaction;
  }

  async close(): Promise<void> {
    // Pending requests fail when the session is destroyed, which is not a server error.
    this.#handles.clear();
    this.#pending.clear();
    const destroying = this.#sessionId === undefined ? null : this.request('leave', { janus: 'destroy' });
    this.#isLeaving = true;
    await destroying;
  }

  async #createAndGetId(request: JanusRequest): Promise<number> {
    const { data } = await this.request(request.janus, request);
    if (data === undefined) throw visitTargetError('garbage', `the response to ${request.janus} has no id`);
    return data.id;
  }

  #receive(message: JanusMessage): void {
    const { janus, transaction = '', sender, error, plugindata } = message;
    if (janus === 'timeout') throw visitTargetError('hung-up', 'the Janus session timed out');
    const pending = this.#pending.get(transaction);
    if (pending !== undefined && (janus !== 'ack' || pending.isAckEnough)) {
      this.#pending.delete(transaction);
      const code = error?.code ?? plugindata?.data.error_code;
      if (code !== undefined && code !== pending.toleratedCode)
        return pending.pendingRequest.reject(
          visitTargetError(`janus-${code}`, `${pending.name}: ${error?.reason ?? plugindata?.data.error}`),
        );
      pending.pendingRequest.resolve(message);
    }
    this.#handles.get(sender)?.(message);
  }
}
