// A participant's H.323 room system. It owns the terminal with its aliases, the gatekeeper registration and the local
// media ports, and it places and accepts calls for `CallParticipant`.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import type { Template } from '../../plan/template.ts';
import { renderOrReport, reportCallError } from '../../protocols/calls/error-reporting.ts';
import type { MediaPorts } from '../../protocols/calls/media-group.ts';
import type { NamedServer } from '../../protocols/calls/named-server.ts';
import { type RegistrationBinder, RegistrationManager } from '../../protocols/calls/registration-manager.ts';
import { CallStreams } from '../../protocols/calls/streams.ts';
import type { CallSignaling, IncomingCallHandler, RegistrationBinding } from '../../protocols/calls/types.ts';
import type { H323Stack } from '../../protocols/h323/stack.ts';
import type { H323Terminal } from '../../protocols/h323/terminal.ts';
import type { H323Alias, H323IncomingCall, H323Procedures, H323RegistrationEvent } from '../../protocols/h323/types.ts';
import { H323CallAdapter, type H323CallGroup, IncomingH323CallAdapter, recordResponse, toCallFailure } from './call-adapter.ts';
import type { CompiledH323 } from './compile.ts';
import { type H323HostPort, parseCallee, parseDialedAlias } from './dial-string.ts';
import { IDENTIFIER_LENGTH_MAX } from './options.ts';

const PORT_MAX = 65_535;

const parseUserName = (text: string): string | null => (text === '' || text.length > IDENTIFIER_LENGTH_MAX ? null : text);

export interface H323Group extends CompiledH323, H323CallGroup {
  readonly clock: Clock;
  readonly stack: H323Stack;
  /** The server as written in the scenario, and its addresses. */
  readonly configuredServer: H323HostPort;
  readonly server: NamedServer;
  readonly gatekeeper: NamedServer | null;
  readonly procedures: H323Procedures;
}

export class RoomSystem implements CallSignaling<H323CallAdapter>, RegistrationBinder {
  readonly registration: RegistrationManager | null;
  readonly #group: H323Group;
  readonly #context: EndpointContext;
  #ports: MediaPorts | null = null;
  #terminal: H323Terminal | null = null;

  constructor(group: H323Group, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.registration = group.gatekeeper === null ? null : new RegistrationManager(group, context, this);
  }

  async open(handler: IncomingCallHandler<H323CallAdapter> | null): Promise<boolean> {
    const { stack, media, options, from, procedures } = this.#group;
    const aliases: H323Alias[] = from.flatMap((template) => this.#renderAndParse(template, parseDialedAlias) ?? []);
    const displayName = renderOrReport(this.#group.displayName, this.#context);
    if (aliases.length < from.length || displayName === null) return false;
    const listenPort = options.listenPort === undefined ? 0 : options.listenPort + Number(this.#context.values['endpoint.index']);
    if (listenPort > PORT_MAX) return this.#reportListenError(`port ${listenPort} is out of range: lower listenPort`);
    this.#ports = await media.openPorts();
    try {
      this.#terminal = await stack.createTerminal({
        session: this.#context,
        role: options.role,
        aliases,
        displayName: displayName || aliases[0]!.text,
        procedures,
        ...(handler === null && this.registration === null ? {} : { listenPort }),
        ...(handler === null ? {} : { onCall: (call: H323IncomingCall) => this.#onIncomingCall(call, handler) }),
      });
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'EADDRINUSE' && code !== 'EACCES') throw error;
      return this.#reportListenError(listenPort === 0 ? `no free port: ${message}` : `${message}: choose a different listenPort`);
    }
    return true;
  }

  #reportListenError(detail: string): false {
    reportCallError({ cause: 'listen-port', detail, side: 'generator' }, this.#group.series, this.#context);
    return false;
  }

  /** Renders and parses a template. Reports an error and returns null if the value is empty, too long or for another protocol. */
  #renderAndParse<T>(template: Template, parse: (text: string) => T | null): T | null {
    const text = renderOrReport(template, this.#context);
    if (text === null) return null;
    const parsed = parse(text);
    if (parsed === null)
      this.#context.reportGeneratorError('cannot-render', `${template.source} is not a valid H.323 name: '${text.slice(0, 80)}'`);
    return parsed;
  }

  bind(manager: RegistrationManager): RegistrationBinding | null {
    const { options, from, auth, gatekeeper } = this.#group;
    const user =
      auth === null
        ? ''
        : this.#renderAndParse(auth.user ?? from[0]!, (text) => parseUserName(auth.user === null ? parseDialedAlias(text)!.text : text));
    const password = auth === null ? '' : renderOrReport(auth.password, this.#context);
    if (user === null || password === null) return null;
    const { id = null, discover, expires } = options.register!;
    return this.#terminal!.register({
      gatekeeper: gatekeeper!.first,
      nextFailover: (current) => gatekeeper!.nextFailover(current),
      gatekeeperId: id,
      isDiscovering: discover,
      timeToLiveS: Math.max(1, Math.round(expires / 1000)),
      auth: auth === null ? null : { user, password },
      dueMs: this.#context.dueMs,
      onEvent: (event) => {
        if (event.kind === 'registered') manager.registered(event);
        else if (event.kind === 'failed') manager.failed(toCallFailure(event), event.isTransient, event);
        else if (event.kind === 'lost') manager.lost(toCallFailure(event), event.sinceMs);
        else if (event.kind === 'response') this.#onRasResponse(event);
        else manager.unregistered();
      },
    });
  }

  /** A failed GRQ or ARQ is reported by the registration or the call that it fails. */
  #onRasResponse({ request, responseMs, failure }: Extract<H323RegistrationEvent, { kind: 'response' }>): void {
    const { series } = this.#group;
    recordResponse(series, request, responseMs);
    if (failure === undefined || request === 'GRQ' || request === 'ARQ') return;
    reportCallError({ ...failure, cause: `${request.toLowerCase()}-${failure.cause}` }, series, this.#context);
  }

  /** Calls cannot be admitted without a registration. */
  blocked(): Promise<boolean> | null {
    return this.registration?.recovery() ?? null;
  }

  dial(dueMs: number): H323CallAdapter | null {
    const { call, configuredServer, server, gatekeeper, offers } = this.#group;
    const serverFailover = server.nextFailover();
    const serverAddress = serverFailover === undefined ? server.first : { ...server.first, host: serverFailover.address };
    const callee = call && this.#renderAndParse(call, (text) => parseCallee(text, configuredServer, serverAddress.host));
    if (callee === null) return null;
    if (callee.to[0] !== undefined) this.#context.nameRoom?.(callee.to[0].text);
    const address = callee.address ?? (gatekeeper === null ? serverAddress : null);
    const isToServer = address?.host === serverAddress.host && address.port === serverAddress.port;
    const failover = isToServer && gatekeeper === null ? serverFailover : undefined;
    const media = offers.forPorts(this.#ports!);
    return new H323CallAdapter(this.#group, this.#createStreams(), dueMs, callee.to[0]?.text ?? null, (onEvent) =>
      this.#terminal!.call({ to: callee.to, address, failover, media, bitsPerSecond: offers.bitsPerSecond, onEvent }),
    );
  }

  #onIncomingCall(call: H323IncomingCall, handler: IncomingCallHandler<H323CallAdapter>): void {
    if (handler.isBusy()) return call.reject('busy');
    const { clock, offers } = this.#group;
    const adapter = new IncomingH323CallAdapter(this.#group, this.#createStreams(), clock.nowMs(), call);
    call.accept(offers.forPorts(this.#ports!));
    handler.take(adapter);
  }

  #createStreams(): CallStreams {
    return new CallStreams(this.#group.media, this.#ports!, this.#context);
  }

  cut(): void {
    this.#terminal?.cut();
  }

  close(): void {
    this.#terminal?.close();
    this.#ports?.close();
  }
}
