// A participant's SIP phone. It owns the user agent, the binding at the registrar and the local media ports, and it
// places and accepts calls for `CallParticipant`.

import type { MediaPorts } from '../../calls/media-group.ts';
import { type Binder, Registering } from '../../calls/registering.ts';
import { tell, textOf } from '../../calls/telling.ts';
import type { CallRegistration, CallTaker, Signalling } from '../../calls/types.ts';
import type { IncomingCall, Registration, SipAgent } from '../../sip/types.ts';
import type { EndpointContext } from '../endpoint.ts';
import { failureOf } from './cause.ts';
import type { SipGroup } from './group.ts';
import { IncomingSipLine, SipLine } from './line.ts';
import { SdpMedia } from './sdp-media.ts';
import { hostNameIn, withAddress } from './sdp-names.ts';

/** RFC 4028, 4. */
const SESSION_S_MIN = 90;

export class SipPhone implements Signalling<SipLine>, Binder {
  readonly registration: CallRegistration | null;
  readonly #group: SipGroup;
  readonly #context: EndpointContext;
  #ports: MediaPorts | null = null;
  #agent: SipAgent | null = null;

  constructor(group: SipGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.registration = group.options.register === undefined ? null : new Registering(group, context, this);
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

  bind(registering: Registering): Registration | null {
    const { options, compiled } = this.#group;
    const registrar = textOf(compiled.registrar, this.#context);
    if (registrar === null || this.#agent === null) return null;
    return this.#agent.register({
      registrar,
      expiresS: Math.round(options.register!.expires / 1000),
      dueMs: this.#context.dueMs,
      onState(event) {
        if (event.kind === 'registered') return registering.registered(event);
        if (event.kind !== 'failed') return registering.unregistered();
        registering.failed(failureOf(event), event.status === null || event.status === 408 || event.status >= 500, event);
      },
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
