// A participant's phone: its user agent under its own address, its binding at the registrar, the local ports of its
// media, and the calls that it makes and takes. What is done with them is node/calls.

import type { MediaPorts } from '../../calls/media-group.ts';
import { tell, textOf, UNANSWERED_MS } from '../../calls/telling.ts';
import type { CallRegistration, CallTaker, Signalling } from '../../calls/types.ts';
import type { IncomingCall, Registration, RegistrationEvent, SipAgent } from '../../sip/types.ts';
import type { EndpointContext } from '../endpoint.ts';
import { failureOf } from './cause.ts';
import type { SipGroup } from './group.ts';
import { IncomingSipLine, SipLine } from './line.ts';
import { SdpMedia } from './sdp-media.ts';
import { hostNameIn, withAddress } from './sdp-names.ts';

/** Between attempts to register (RFC 5626, 4.5): doubled each time, and shortened by chance by up to a half. */
const RETRY_MS_FIRST = 30_000;
const RETRY_MS_MAX = 1_800_000;
/** RFC 4028, 4. */
const SESSION_S_MIN = 90;

export class SipPhone implements Signalling<SipLine>, CallRegistration {
  readonly registration: CallRegistration | null;
  readonly #group: SipGroup;
  readonly #context: EndpointContext;
  #ports: MediaPorts | null = null;
  #agent: SipAgent | null = null;
  #binding: Registration | null = null;
  /** Registrations in a row that failed, and when the first of them was due. */
  #failures = 0;
  #failedMs = 0;
  #onBinding: (event: RegistrationEvent) => void = () => {};

  constructor(group: SipGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.registration = group.options.register === undefined ? null : this;
  }

  async open(taker: CallTaker<SipLine> | null): Promise<boolean> {
    const { stack, media, compiled, options, serverUri } = this.#group;
    const { values, lifeIndex } = this.#context;
    const { auth } = compiled;
    const aor = textOf(compiled.from, this.#context);
    const displayName = textOf(compiled.displayName, this.#context);
    const user = auth === null ? '' : textOf(auth.user, this.#context);
    const password = auth === null ? '' : textOf(auth.password, this.#context);
    if (aor === null || displayName === null || user === null || password === null) return false;
    this.#ports = await media.openPorts();
    this.#agent = await stack.createAgent({
      aor,
      contactUser: `${values['endpoint.id']}.${lifeIndex}`,
      displayName,
      auth: auth === null ? null : { user, password },
      outboundProxy: serverUri,
      localSocket: options.localPort,
      userAgentName: options.userAgent,
      sessionTimer:
        options.sessionExpires === undefined
          ? null
          : {
              expiresS: Math.max(SESSION_S_MIN, Math.round(options.sessionExpires / 1000)),
              minS: SESSION_S_MIN,
              refresher: 'local',
              refreshBy: 'update',
            },
      reliableProvisionals: options.reliableProvisional ? 'supported' : 'off',
      ...(taker === null ? {} : { onInvite: (call: IncomingCall) => this.#invited(call, taker) }),
    });
    return true;
  }

  /** Each attempt that fails is told, and followed by another one as telephones do it, unless it could only fail again. */
  register(): Promise<boolean> {
    const { options, compiled, series, clock } = this.#group;
    const context = this.#context;
    const registrar = textOf(compiled.registrar, context);
    if (registrar === null || this.#agent === null) return Promise.resolve(false);
    return new Promise((resolve) => {
      const leave = (): void => {
        // Nothing came, good or bad, though an answer takes milliseconds.
        const waitedMs = clock.nowMs() - context.dueMs;
        if (this.#binding?.state() === 'registering' && this.#failures === 0 && waitedMs > UNANSWERED_MS) {
          series.registerFailed.add(true);
          tell({ cause: 'register-unanswered', detail: `no answer within ${Math.round(waitedMs)} ms`, side: 'target' }, series, context);
        }
        resolve(false);
      };
      context.signal.addEventListener('abort', leave, { once: true });
      this.#binding = this.#agent!.register({
        registrar,
        expiresS: Math.round(options.register!.expires / 1000),
        dueMs: context.dueMs,
        onState: (event) => {
          if (event.kind === 'registered') this.#registered(event);
          if (event.kind === 'failed' && this.#tryAgain(event)) return;
          this.#onBinding(event);
          context.signal.removeEventListener('abort', leave);
          resolve(event.kind === 'registered');
        },
      });
    });
  }

  #registered({ responseMs, atMs }: Extract<RegistrationEvent, { kind: 'registered' }>): void {
    const { series } = this.#group;
    series.registerDuration.record(responseMs);
    series.registerFailed.add(false);
    if (this.#failures > 0) series.registerRecovery.record(atMs - this.#failedMs);
    this.#failures = 0;
  }

  /** False: it is pointless, or the participant leaves. */
  #tryAgain(event: Extract<RegistrationEvent, { kind: 'failed' }>): boolean {
    const { series, clock } = this.#group;
    const context = this.#context;
    const failure = failureOf(event);
    series.registerFailed.add(true);
    tell({ ...failure, cause: `register-${failure.cause}` }, series, context);
    const isPassing = event.status === null || event.status === 408 || event.status >= 500;
    if (!isPassing || failure.side === 'generator' || context.signal.aborted) return false;
    if (this.#failures === 0) this.#failedMs = event.atMs - event.responseMs;
    const waitMs = Math.min(RETRY_MS_MAX, RETRY_MS_FIRST * 2 ** this.#failures++) * (0.5 + context.rng.float() / 2);
    clock.at(clock.nowMs() + Math.max(waitMs, failure.retryAfterMs ?? 0), () => {
      if (!context.signal.aborted) this.#binding?.refresh();
    });
    return true;
  }

  unregister(): Promise<void> {
    const binding = this.#binding;
    if (binding?.state() !== 'registered') return Promise.resolve();
    return new Promise((resolve) => {
      this.#onBinding = (event) => {
        if (event.kind !== 'registered') resolve();
      };
      binding.unregister();
    });
  }

  dial(dueMs: number): SipLine | null {
    const { compiled, series } = this.#group;
    const target = compiled.call === null ? null : textOf(compiled.call, this.#context);
    const headers: [string, string][] = [];
    for (const [name, value] of compiled.headers) {
      const text = textOf(value, this.#context);
      if (text !== null) headers.push([name, text]);
    }
    if (target === null || headers.length < compiled.headers.length) return null;
    const sdp = this.#newMedia();
    return new SipLine(series, sdp, true, (onEvent) => this.#agent!.invite({ target, sdp: sdp.offer(), headers, dueMs, onEvent }));
  }

  #invited(call: IncomingCall, taker: CallTaker<SipLine>): void {
    if (taker.isBusy()) return call.reject(486, 'Busy Here');
    const sdp = this.#newMedia();
    const name = call.sdp === null ? null : hostNameIn(call.sdp);
    if (call.sdp === null || name === null) return this.#offered(call, call.sdp, sdp, taker);
    const offer = call.sdp;
    sdp.addressOf(name).then(
      (address) => (taker.isBusy() ? call.reject(486, 'Busy Here') : this.#offered(call, withAddress(offer, name, address), sdp, taker)),
      () => call.reject(488, 'Not Acceptable Here'),
    );
  }

  #offered(call: IncomingCall, offer: string | null, sdp: SdpMedia, taker: CallTaker<SipLine>): void {
    const { series } = this.#group;
    const answer = offer === null ? ({ ok: true, sdp: sdp.offer() } as const) : sdp.answerTo(offer);
    if (answer.ok) return taker.take(new IncomingSipLine(series, sdp, call, answer.sdp));
    const cause = `offer-${answer.reason}`;
    series.unexpected(cause, 1);
    tell({ cause, detail: answer.detail, side: 'target' }, series, this.#context);
    call.reject(488, 'Not Acceptable Here');
  }

  #newMedia(): SdpMedia {
    const { media, options } = this.#group;
    const { rtcpMux: isMuxed, srtp } = options.media;
    return new SdpMedia({ group: media, ports: this.#ports!, caller: this.#context, isMuxed, isSecure: srtp === 'sdes' });
  }

  cut(): void {
    this.#agent?.cut();
  }

  close(): void {
    this.#agent?.close();
    this.#ports?.close();
  }
}
