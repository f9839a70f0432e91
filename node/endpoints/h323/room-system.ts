// A participant's H.323 room system. It owns the terminal with its aliases, the gatekeeper registration and the local
// media ports, and it places and accepts calls for `CallParticipant`.

import type { Clock } from '../../base/clock.ts';
import type { MediaPorts } from '../../calls/media-group.ts';
import { type Binder, Registering } from '../../calls/registering.ts';
import { CallStreams } from '../../calls/streams.ts';
import { tell, textOf } from '../../calls/telling.ts';
import type { CallTaker, Signalling } from '../../calls/types.ts';
import type { Address, Alias, H323Stack, IncomingCall, Procedures, Registration, Terminal } from '../../h323/types.ts';
import type { Template } from '../../plan/template.ts';
import type { EndpointContext } from '../endpoint.ts';
import type { CompiledH323 } from './compile.ts';
import { aliasOf, type Place, parseCallee } from './dialling.ts';
import { failureOf, H323Line, IncomingH323Line, type LineGroup, recordResponse } from './line.ts';
import { IDENTIFIER_LENGTH_MAX } from './options.ts';

const PORT_MAX = 65_535;

const userOf = (text: string): string | null => (text === '' || text.length > IDENTIFIER_LENGTH_MAX ? null : text);

export interface H323Group extends CompiledH323, LineGroup {
  readonly clock: Clock;
  readonly stack: H323Stack;
  /** The server as written in the scenario, and its resolved address. */
  readonly serverPlace: Place;
  readonly server: Address;
  readonly gatekeeper: Address | null;
  readonly procedures: Procedures;
}

export class RoomSystem implements Signalling<H323Line>, Binder {
  readonly registration: Registering | null;
  readonly #group: H323Group;
  readonly #context: EndpointContext;
  #ports: MediaPorts | null = null;
  #terminal: Terminal | null = null;

  constructor(group: H323Group, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.registration = group.gatekeeper === null ? null : new Registering(group, context, this);
  }

  async open(taker: CallTaker<H323Line> | null): Promise<boolean> {
    const { stack, media, options, from, procedures } = this.#group;
    const aliases: Alias[] = from.flatMap((template) => this.#read(template, aliasOf) ?? []);
    const displayName = textOf(this.#group.displayName, this.#context);
    if (aliases.length < from.length || displayName === null) return false;
    const listenPort = options.listenPort === undefined ? 0 : options.listenPort + Number(this.#context.values['endpoint.index']);
    if (listenPort > PORT_MAX) return this.#cannotListen(`port ${listenPort} is out of range: lower listenPort`);
    this.#ports = await media.openPorts();
    try {
      this.#terminal = await stack.createTerminal({
        role: options.role,
        aliases,
        displayName: displayName || aliases[0]!.text,
        procedures,
        ...(taker === null && this.registration === null ? {} : { listenPort }),
        ...(taker === null ? {} : { onCall: (call: IncomingCall) => this.#called(call, taker) }),
      });
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'EADDRINUSE' && code !== 'EACCES') throw error;
      return this.#cannotListen(listenPort === 0 ? `no free port: ${message}` : `${message}: choose a different listenPort`);
    }
    return true;
  }

  #cannotListen(detail: string): false {
    tell({ cause: 'listen-port', detail, side: 'generator' }, this.#group.series, this.#context);
    return false;
  }

  /** Renders and parses a template. Reports an error and returns null if the value is empty, too long or for another protocol. */
  #read<T>(template: Template, parse: (text: string) => T | null): T | null {
    const text = textOf(template, this.#context);
    if (text === null) return null;
    const parsed = parse(text);
    if (parsed === null) this.#context.broken('cannot-render', `${template.source} is not a valid H.323 name: '${text.slice(0, 80)}'`);
    return parsed;
  }

  bind(registering: Registering): Registration | null {
    const { options, from, auth, gatekeeper, series } = this.#group;
    const user = auth === null ? '' : this.#read(auth.user ?? from[0]!, (text) => userOf(auth.user === null ? aliasOf(text)!.text : text));
    const password = auth === null ? '' : textOf(auth.password, this.#context);
    if (user === null || password === null) return null;
    const { id = null, discover, expires } = options.register!;
    return this.#terminal!.register({
      gatekeeper: gatekeeper!,
      gatekeeperId: id,
      isDiscovering: discover,
      timeToLiveS: Math.max(1, Math.round(expires / 1000)),
      auth: auth === null ? null : { user, password },
      dueMs: this.#context.dueMs,
      onEvent(event) {
        if (event.kind === 'registered') registering.registered(event);
        else if (event.kind === 'failed') registering.failed(failureOf(event), event.isPassing, event);
        else if (event.kind === 'response') recordResponse(series, event.request, event.responseMs);
        else registering.unregistered();
      },
    });
  }

  /** Calls cannot be admitted without a registration. */
  blocked(): Promise<boolean> | null {
    return this.registration?.recovery() ?? null;
  }

  dial(dueMs: number): H323Line | null {
    const { call, serverPlace, server, gatekeeper, offers } = this.#group;
    const callee = call && this.#read(call, (text) => parseCallee(text, serverPlace, server.host));
    if (callee === null) return null;
    const address = callee.address ?? (gatekeeper === null ? server : null);
    const media = offers.at(this.#ports!);
    return new H323Line(this.#group, this.#newStreams(), dueMs, callee.to[0]?.text ?? null, (onEvent) =>
      this.#terminal!.call({ to: callee.to, address, media, bitsPerSecond: offers.bitsPerSecond, onEvent }),
    );
  }

  #called(call: IncomingCall, taker: CallTaker<H323Line>): void {
    if (taker.isBusy()) return call.reject('busy');
    const { clock, offers } = this.#group;
    const line = new IncomingH323Line(this.#group, this.#newStreams(), clock.nowMs(), call);
    call.accept(offers.at(this.#ports!));
    taker.take(line);
  }

  #newStreams(): CallStreams {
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
