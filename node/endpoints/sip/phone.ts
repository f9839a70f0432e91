// A participant's SIP phone. It owns the user agent, the binding at the registrar and the local media ports, and it
// places and accepts calls for `CallParticipant`.

import type { EndpointContext } from '../../api/endpoint.ts';
import { addressText } from '../../base/host-port.ts';
import { succeeds } from '../../base/results.ts';
import { renderOrReport, reportCallError } from '../../protocols/calls/error-reporting.ts';
import type { MediaPorts } from '../../protocols/calls/media-group.ts';
import { type RegistrationBinder, RegistrationManager } from '../../protocols/calls/registration-manager.ts';
import type { CallRegistration, CallSignaling, IncomingCallHandler, RegistrationBinding } from '../../protocols/calls/types.ts';
import type { SipAgent } from '../../protocols/sip/agent.ts';
import { parseUri } from '../../protocols/sip/codec/uri.ts';
import { isTransientFailure, sipCallFailure } from '../../protocols/sip/endpoint/failure-cause.ts';
import type { HeaderPair, ReferTarget, SipIncomingCall, SipKeepAlive } from '../../protocols/sip/types.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { IncomingSipCallAdapter, SipCallAdapter } from './call-adapter.ts';
import type { SipGroup } from './group.ts';
import { findSdpHostName, replaceSdpHostName } from './sdp-hostnames.ts';
import { errorOfRejection, SdpMedia } from './sdp-media.ts';
import type { TransferHost } from './transfer.ts';

interface CallTaker {
  isBusy(): boolean;
  take(call: IncomingSipCallAdapter): void;
}

export class SipPhone implements CallSignaling<SipCallAdapter>, RegistrationBinder, TransferHost {
  readonly excludesGeneratorDelay = true;
  readonly registration: CallRegistration | null;
  readonly group: SipGroup;
  readonly context: EndpointContext;
  readonly endingCalls: TransferHost['endingCalls'] = new Set();
  readonly #contactSuffix: string;
  #ports: MediaPorts | null = null;
  #agent: SipAgent | null = null;
  #aor = '';
  #keepAliveResponses: Expectation | null = null;

  /** `contactSuffix` tells the phones of one user apart. */
  constructor(group: SipGroup, context: EndpointContext, contactSuffix = '') {
    this.#contactSuffix = contactSuffix;
    this.group = group;
    this.context = context;
    this.registration = group.options.register === undefined ? null : new RegistrationManager(group, context, this);
  }

  async open(handler: IncomingCallHandler<SipCallAdapter> | null, isBusy: () => boolean): Promise<boolean> {
    const { stack, media, compiled, options, serverUri } = this.group;
    const { values, sessionIndex } = this.context;
    const { auth } = compiled;
    const aor = renderOrReport(compiled.from, this.context);
    const displayName = renderOrReport(compiled.displayName, this.context);
    const user = auth === null ? '' : renderOrReport(auth.user, this.context);
    const password = auth === null ? '' : renderOrReport(auth.password, this.context);
    if (aor === null || displayName === null || user === null || password === null) return false;
    this.#aor = aor;
    this.#ports = await media.openPorts();
    this.#agent = await stack.createAgent({
      session: this.context,
      aor,
      contactUser: `${values['endpoint.id']}.${sessionIndex}${this.#contactSuffix}`,
      displayName,
      auth: auth === null ? null : { user, password },
      outboundProxy: serverUri,
      localSocket: options.localPort,
      userAgentName: options.userAgent,
      sessionExpiresMs: options.sessionExpires,
      reliableProvisionals: options.reliableProvisional ? 'supported' : 'off',
      onInvite: (call) => (handler === null ? call.reject(isBusy() ? 486 : 480) : this.#onInvite(call, handler)),
    });
    return true;
  }

  bind(manager: RegistrationManager): RegistrationBinding | null {
    const { options, compiled } = this.group;
    const registrar = renderOrReport(compiled.registrar, this.context);
    if (registrar === null || this.#agent === null) return null;
    return this.#agent.register({
      registrar,
      expiresS: Math.round(options.register!.expires / 1000),
      dueMs: this.context.dueMs,
      keepAlive: this.#keepAlive(),
      onState(event) {
        if (event.kind === 'registered') return manager.registered(event);
        if (event.kind === 'lost') return manager.lost(null, event.atMs);
        if (event.kind !== 'failed') return manager.unregistered();
        manager.failed(sipCallFailure(event), isTransientFailure(event), event);
      },
    });
  }

  #keepAlive(): SipKeepAlive | undefined {
    const { options, series, clock } = this.group;
    if (options.register?.keepAlive === undefined) return undefined;
    const { method, every } = options.register.keepAlive;
    let sentMs = 0;
    const onRequest = (): void => {
      sentMs = clock.nowMs();
      this.#keepAliveResponses ??= this.context.expect('keep-alive', { isStartCounted: true });
    };
    const onResult: SipKeepAlive['onResult'] = (responseMs, share) => {
      this.#keepAliveResponses?.attempt(responseMs !== null);
      series.requestFailed('keep-alive').add(responseMs === null, 1, responseMs ?? clock.nowMs() - sentMs);
      if (responseMs !== null) return series.requestDuration('keep-alive').record(responseMs, share);
      const detail = `no response to the ${method.toUpperCase()} keep-alive`;
      reportCallError({ cause: 'keep-alive-timeout', detail, side: 'target' }, series, this.context);
    };
    return { method, intervalMs: every, onRequest, onResult };
  }

  dial(dueMs: number): SipCallAdapter | null {
    const { call } = this.group.compiled;
    const target = call === null ? null : renderOrReport(call, this.context);
    if (target === null) return null;
    this.context.nameRoom?.(target);
    return this.place(target, dueMs);
  }

  place(target: string, dueMs: number, transferHeaders: readonly HeaderPair[] = []): SipCallAdapter | null {
    const { compiled } = this.group;
    const headers = [...transferHeaders];
    for (const [name, value] of compiled.headers) {
      const text = renderOrReport(value, this.context);
      if (text === null) return null;
      headers.push([name, text]);
    }
    const sdp = this.#createSdpMedia();
    const offer = this.group.options.delayedOffer === true ? '' : sdp.offer();
    return new SipCallAdapter(this, sdp, offer !== '', (onEvent) => this.#agent!.invite({ target, sdp: offer, headers, dueMs, onEvent }));
  }

  /** The proxy would forward a call to any host, so the domains of the scenario and the run's targets limit where a peer can refer to. */
  allows({ address }: ReferTarget): boolean {
    if (address === null) return true;
    const { compiled, media } = this.group;
    const own = [this.#aor, compiled.call?.render(this.context.values) ?? ''].map(parseUri);
    const host = address.host.toLowerCase();
    if (own.some((uri) => uri?.kind === 'sip' && uri.host.toLowerCase() === host && (uri.port ?? 5060) === address.port)) return true;
    return succeeds(() => media.admitTarget(addressText({ host, port: address.port })));
  }

  #onInvite(call: SipIncomingCall, handler: IncomingCallHandler<SipCallAdapter>): void {
    const { options, series } = this.group;
    if (options.reject === undefined || handler.isBusy()) return this.accept(call, handler);
    let draw = this.context.rng.float();
    const status = options.reject.find(({ percentage }) => {
      draw -= percentage;
      return draw < 0;
    })?.status;
    series.callRejected('in').add(status !== undefined);
    if (typeof status === 'number') {
      series.callsIn.add(1);
      return call.reject(status);
    }
    this.accept(call, {
      isBusy: () => handler.isBusy(),
      take(adapter) {
        adapter.isIgnored = status === 'no-answer';
        handler.take(adapter);
      },
    });
  }

  accept(call: SipIncomingCall, handler: CallTaker): void {
    if (handler.isBusy()) return call.reject(486);
    const sdp = this.#createSdpMedia();
    const name = call.sdp === null ? null : findSdpHostName(call.sdp);
    if (call.sdp === null || name === null) return this.#handleOffer(call, call.sdp, sdp, handler);
    const offer = call.sdp;
    sdp.resolveHost(name).then(
      (address) => (handler.isBusy() ? call.reject(486) : this.#handleOffer(call, replaceSdpHostName(offer, name, address), sdp, handler)),
      () => call.reject(488),
    );
  }

  #handleOffer(call: SipIncomingCall, offer: string | null, sdp: SdpMedia, handler: CallTaker): void {
    const { series } = this.group;
    const answer = offer === null ? ({ ok: true, sdp: sdp.offer() } as const) : sdp.answerTo(offer);
    if (answer.ok) {
      for (const kind of sdp.declined) series.unexpected(kind, 1);
      return handler.take(new IncomingSipCallAdapter(this, sdp, call, answer.sdp));
    }
    const error = errorOfRejection('offer', answer);
    series.unexpected(error.cause, 1);
    reportCallError(error, series, this.context);
    call.reject(488);
  }

  #createSdpMedia(): SdpMedia {
    const { media, options } = this.group;
    const { rtcpMux: isMuxed, srtp, dtmf } = options.media;
    return new SdpMedia({ group: media, ports: this.#ports!, owner: this.context, isMuxed, isSecure: srtp === 'sdes', dtmf });
  }

  cut(): void {
    this.#agent?.cut();
  }

  close(): void {
    for (const call of this.endingCalls) call.failOverdueBye();
    this.#keepAliveResponses?.close();
    this.#agent?.close();
    this.#ports?.close();
  }
}
