// One visit's SIP signaling: it opens the WebSocket, registers and places the call, and undoes these in reverse order.
// The registration and the call end with the connection, and `reconnect` starts all three again.

import { randomUUID } from 'node:crypto';
import { stalledMs } from '../../../../base/clock.ts';
import type { ErrorFields } from '../../../../base/error-fields.ts';
import type { Template } from '../../../../plan/template.ts';
import { RegistrationManager } from '../../../../protocols/calls/registration-manager.ts';
import type { RegistrationBinding } from '../../../../protocols/calls/types.ts';
import type { WriteTime } from '../../../../protocols/media/udp/udp.ts';
import type { SipAgent } from '../../../../protocols/sip/agent.ts';
import { isTransientFailure, sipCallFailure } from '../../../../protocols/sip/endpoint/failure-cause.ts';
import type { WebSocketAgent } from '../../../../protocols/sip/stack.ts';
import type { SipKeepAlive, SipRegistrationEvent } from '../../../../protocols/sip/types.ts';
import type { SignalingHost, SignalingSession } from '../../types.ts';
import { type VisitFailure, visitTargetError } from '../../visit-error.ts';
import { WebrtcSipCall } from './call.ts';
import { requireUri, sipVisitError } from './errors.ts';
import { type DialingGroup, SERVER_HOST } from './group.ts';

const INSTANCE_ID_KEY = 'sip.instance';

export class SipSession implements SignalingSession {
  readonly outlivesConnections = true;
  readonly #group: DialingGroup;
  readonly #host: SignalingHost;
  readonly #registered = Promise.withResolvers<void>();
  #connection: WebSocketAgent | null = null;
  #binding: RegistrationBinding | null = null;
  /** Takes over once the first registration has succeeded. A failed refresh does not end the call. */
  #manager: RegistrationManager | null = null;
  #call: WebrtcSipCall | null = null;
  /** Set while nothing has arrived over a connection whose Via says WSS, which a server behind a TLS proxy may ignore. */
  #silenceFields: ErrorFields | undefined;

  constructor(group: DialingGroup, host: SignalingHost) {
    this.#group = group;
    this.#host = host;
  }

  async join(): Promise<void> {
    const { options, account, handshakeHeaders } = this.#group;
    const { client } = this.#host;
    const url = client.render(this.#group.url);
    if (/^wss:/i.test(url) && (options.viaTransport ?? 'wss') === 'wss') this.#silenceFields = { stage: 'sip-wss' };
    await client.connect({
      url,
      headers: handshakeHeaders.flatMap(([name, value]) => [name, client.render(value)]),
      subprotocols: ['sip'],
      tracesMessages: true,
      onMessage: (message, atMs) => {
        this.#silenceFields = undefined;
        this.#connection?.receive(message, atMs, client.timing.isExact);
      },
    });
    const renderUri = (template: Template): string => requireUri(client.render(template, { [SERVER_HOST]: new URL(url).hostname }));
    const agent = this.#createAgent(url, renderUri(account.from));
    if (options.register !== undefined) {
      this.#binding = agent.register({
        registrar: renderUri(account.registrar),
        expiresS: Math.round(options.register.expires / 1000),
        keepAlive: this.#keepAlive(),
        onState: (event) => this.#onRegistration(event),
      });
      await this.#registered.promise;
    }
    this.#call = new WebrtcSipCall(this.#group, this.#host, url, () => this.#silenceFields);
    await this.#call.dial(agent, client.nameRoom(renderUri(this.#group.target)));
  }

  #createAgent(url: string, aor: string): SipAgent {
    const { options, account, stack } = this.#group;
    const { client, kept } = this.#host;
    const { auth } = account;
    const instanceId = kept.getOrInsertComputed(INSTANCE_ID_KEY, () => randomUUID());
    this.#connection = stack.attach(
      { url, instanceId, viaTransport: options.viaTransport, send: (message) => this.#send(message) },
      {
        session: this.#host.context,
        aor,
        contactUser: instanceId.split('-', 2).join(''),
        displayName: client.render(account.displayName),
        auth: auth && { user: client.render(auth.user), password: client.render(auth.password) },
        // As with JsSIP, each refresh costs the server a new challenge.
        reusesNonces: false,
        userAgentName: options.userAgent,
        sessionExpiresMs: options.sessionExpires,
        onInvite: (call) => call.reject(486),
      },
    );
    return this.#connection.agent;
  }

  /** An impaired link reports how late it has passed on a message only when the response arrives. */
  #send(message: string): WriteTime {
    const { clock } = this.#group;
    const { client } = this.#host;
    const sentMs = clock.nowMs();
    const stalledBeforeMs = stalledMs(clock);
    client.send(message);
    return {
      get atMs() {
        return sentMs + (client.timing.writeDelayMs?.(sentMs) ?? 0);
      },
      get uncertaintyMs() {
        return client.timing.writeDelayMs?.(sentMs) === null ? stalledMs(clock) - stalledBeforeMs : 0;
      },
    };
  }

  #onRegistration(event: SipRegistrationEvent): void {
    if (event.kind === 'registered' && this.#manager === null) {
      this.#manager = new RegistrationManager(this.#group, this.#host.context, { bind: () => this.#binding });
      void this.#manager.register();
      this.#registered.resolve();
    }
    const manager = this.#manager;
    if (event.kind === 'registered') manager?.registered(event);
    else if (event.kind === 'lost') manager?.lost(null, event.atMs);
    else if (event.kind === 'unregistered') manager?.unregistered();
    else if (manager === null) this.#registered.reject(sipVisitError('REGISTER', sipCallFailure(event), this.#silenceFields));
    else manager.failed(sipCallFailure(event), isTransientFailure(event), event);
  }

  #keepAlive(): SipKeepAlive | undefined {
    const { options, series, clock } = this.#group;
    if (options.register?.keepAlive === undefined) return undefined;
    const { method, every } = options.register.keepAlive;
    let sentMs = 0;
    const onRequest = (): void => {
      sentMs = clock.nowMs();
    };
    const record: SipKeepAlive['onResult'] = (responseMs, share) => {
      series.requestFailed('keep-alive').add(responseMs === null, 1, responseMs ?? clock.nowMs() - sentMs);
      if (responseMs === null) throw visitTargetError('keep-alive-timeout', 'no response to the OPTIONS keep-alive');
      series.requestDuration('keep-alive').record(responseMs, share);
    };
    return {
      method,
      intervalMs: every,
      onRequest,
      onResult: (responseMs, share) => void this.#host.client.attempt(() => record(responseMs, share)),
    };
  }

  get #isAwaitingRegistration(): boolean {
    return this.#binding !== null && this.#manager === null;
  }

  pendingFailure(): VisitFailure | null {
    if (this.#isAwaitingRegistration)
      return { side: 'target', cause: 'register-unanswered', example: 'no response to REGISTER', fields: this.#silenceFields };
    return this.#call?.pendingFailure() ?? null;
  }

  async restartIce(): Promise<void> {
    await this.#call?.restartIce();
  }

  async leave(): Promise<void> {
    if (!this.#host.client.isConnected) return;
    await this.#call?.hangUp();
    await this.#manager?.unregister();
  }

  close(failure: VisitFailure | null): void {
    const { series } = this.#group;
    if (failure !== null) series.failure(failure.cause);
    if (failure !== null && this.#isAwaitingRegistration) series.registerFailed.add(true);
    this.#call?.close(failure !== null);
    this.#manager?.close();
    this.#connection?.agent.close();
  }
}
