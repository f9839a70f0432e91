// An H.323 terminal: one participant's calls, its registration, and a dedicated listening port by which gatekeepers
// identify it. An incoming connection is unidentified until its Setup arrives, and is closed if it starts with anything
// else.

import { assert } from '../base/assert.ts';
import type { EndpointType } from '../wire/h323/h225-common.ts';
import { isWildcard } from './addresses.ts';
import { Connection, type ConnectionOwner } from './connection.ts';
import type { Core, Home, StackCall } from './core.ts';
import { AnsweringCall } from './incoming-call.ts';
import { OutgoingCall } from './outgoing-call.ts';
import { RasClient } from './ras/client.ts';
import type { Ras, RasComponents } from './ras/types.ts';
import { readSignal } from './signal.ts';
import type { Address, CallInit, H323Call, Pipe, RegisterInit, Registration, TcpListener, Terminal, TerminalInit } from './types.ts';

/** Call references have 15 bits, and 0 means all calls. */
const CALL_REFERENCE_MAX = 0x7fff;

export class StackTerminal implements Terminal, Home, ConnectionOwner {
  readonly core: Core;
  readonly init: TerminalInit;
  readonly endpointType: EndpointType;
  readonly calls = new Set<StackCall>();
  address: Address | null = null;
  ras: Ras | null = null;
  readonly #rasComponents: RasComponents;
  readonly #strangers = new Set<Connection>();
  #listener: TcpListener | null = null;
  #callReference: number;

  constructor(core: Core, rasComponents: RasComponents, endpointType: EndpointType, init: TerminalInit) {
    this.core = core;
    this.init = init;
    this.endpointType = endpointType;
    this.#rasComponents = rasComponents;
    this.#callReference = Math.floor(core.init.random() * CALL_REFERENCE_MAX);
  }

  async listen(port: number): Promise<void> {
    const { host, advertisedHost = host } = this.core.init;
    this.#listener = await this.core.tcp.listen(port, (pipe) => this.#accept(pipe));
    this.address = { host: advertisedHost, port: this.#listener.port };
  }

  register(init: RegisterInit): Registration {
    const { address } = this;
    assert(address !== null && !isWildcard(address.host), 'a terminal that registers must listen on a specific address');
    this.ras?.close();
    this.ras = new RasClient(this.#rasComponents, { role: this.init.role, aliases: this.init.aliases, address }, init);
    return this.ras;
  }

  call(init: CallInit): H323Call {
    this.#callReference = (this.#callReference % CALL_REFERENCE_MAX) + 1;
    const call = new OutgoingCall(this, this.#callReference, init);
    if (!this.core.terminals.has(this)) call.abandon();
    return call;
  }

  cut(): void {
    for (const call of this.calls) call.cut();
    this.#dropStrangers();
    this.ras?.cut();
  }

  close(): void {
    for (const call of this.calls) call.abandon();
    this.#dropStrangers();
    this.ras?.close();
    this.#listener?.close();
    this.#listener = null;
    this.core.terminals.delete(this);
  }

  onPacket(payload: Uint8Array, connection: Connection): void {
    this.#strangers.delete(connection);
    const signal = readSignal(payload);
    if (typeof signal !== 'string' && signal.arrival !== undefined) return AnsweringCall.take(this, connection, signal, signal.arrival);
    this.core.count(typeof signal === 'string' || signal.kind === 'setup' ? 'malformed' : 'stray');
    connection.destroy();
  }

  onLost(_failure: unknown, connection: Connection): void {
    this.#strangers.delete(connection);
  }

  #accept(pipe: Pipe): Connection | null {
    if (this.#strangers.size >= this.core.limits.strangers) {
      this.core.count('overload');
      return null;
    }
    const connection = Connection.accept(this.core, pipe, this);
    this.#strangers.add(connection);
    return connection;
  }

  #dropStrangers(): void {
    for (const connection of this.#strangers) connection.destroy();
    this.#strangers.clear();
  }
}
