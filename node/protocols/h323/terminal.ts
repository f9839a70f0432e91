// An H.323 terminal: one participant's calls, its registration, and a dedicated listening port by which gatekeepers
// identify it. An incoming connection is unidentified until its Setup arrives, and is closed if it starts with anything
// else.

import { assert } from '../../base/assert.ts';
import type { RegistrationBinding } from '../calls/types.ts';
import { isWildcard } from './addresses.ts';
import type { EndpointType } from './codec/h225-common.ts';
import { TpktConnection, type TpktConnectionOwner } from './connection.ts';
import type { H323Core, StackCall, TerminalContext } from './core.ts';
import { H323History } from './history.ts';
import { AnsweringCall } from './incoming-call.ts';
import { OutgoingCall } from './outgoing-call.ts';
import { RasClient } from './ras/client.ts';
import { readSignal } from './signal.ts';
import type { H323Address, H323Call, H323CallInit, H323RegisterInit, H323TerminalInit, TcpListener, TcpStream } from './types.ts';

/** Call references have 15 bits, and 0 means all calls. */
const CALL_REFERENCE_MAX = 0x7fff;

export class H323Terminal implements TerminalContext, TpktConnectionOwner {
  readonly core: H323Core;
  readonly init: H323TerminalInit;
  readonly endpointType: EndpointType;
  readonly calls = new Set<StackCall>();
  readonly history: H323History | undefined;
  /** Null if the terminal does not listen. */
  address: H323Address | null = null;
  ras: RasClient | null = null;
  readonly #unidentified = new Set<TpktConnection>();
  #listener: TcpListener | null = null;
  #callReference: number;

  constructor(core: H323Core, endpointType: EndpointType, init: H323TerminalInit) {
    this.core = core;
    this.init = init;
    this.endpointType = endpointType;
    if (init.session?.addHistory !== undefined) {
      this.history = new H323History(this);
      init.session.addHistory(this.history);
    }
    this.#callReference = Math.floor(core.init.random() * CALL_REFERENCE_MAX);
  }

  async listen(port: number): Promise<void> {
    this.#listener = await this.core.tcp.listen(port, (stream, from) => this.#accept(stream, from));
    this.address = { host: this.core.init.host, port: this.#listener.port };
  }

  /** Registers with a gatekeeper. Later calls request admission. */
  register(init: H323RegisterInit): RegistrationBinding {
    const { address } = this;
    assert(address !== null && !isWildcard(address.host), 'a terminal that registers must listen on a specific address');
    this.ras?.close();
    const components = { ...this.core.init, rasMs: this.core.timers.rasMs, history: this.history };
    this.ras = new RasClient(components, { role: this.init.role, aliases: this.init.aliases, address }, init);
    return this.ras;
  }

  call(init: H323CallInit): H323Call {
    this.#callReference = (this.#callReference % CALL_REFERENCE_MAX) + 1;
    this.history?.beginCall();
    const call = new OutgoingCall(this, this.#callReference, init);
    if (!this.core.terminals.has(this)) call.abandon();
    return call;
  }

  /** Simulates a brief network outage: calls end without notifying the peer, and the terminal registers again. */
  cut(): void {
    for (const call of this.calls) call.cut();
    this.#dropUnidentified();
    this.ras?.cut();
  }

  /** Drops all calls and the registration without notifying any peer. */
  close(): void {
    for (const call of this.calls) call.abandon();
    this.#dropUnidentified();
    this.ras?.close();
    this.#listener?.close();
    this.#listener = null;
    this.core.terminals.delete(this);
  }

  onPacket(payload: Uint8Array, connection: TpktConnection): void {
    this.#unidentified.delete(connection);
    const signal = readSignal(payload);
    if (typeof signal !== 'string' && signal.arrival !== undefined) return AnsweringCall.take(this, connection, signal, signal.arrival);
    this.core.count(typeof signal === 'string' || signal.kind === 'setup' ? 'malformed' : 'stray');
    connection.destroy();
  }

  onLost(_failure: unknown, connection: TpktConnection): void {
    this.#unidentified.delete(connection);
  }

  #accept(stream: TcpStream, from: H323Address): TpktConnection | null {
    if (this.#unidentified.size >= this.core.limits.unidentifiedConnections) {
      this.core.count('overload');
      return null;
    }
    if (this.calls.size === 0) this.history?.beginCall();
    const connection = TpktConnection.accept(this.core, stream, from, this);
    this.#unidentified.add(connection);
    return connection;
  }

  #dropUnidentified(): void {
    for (const connection of this.#unidentified) connection.destroy();
    this.#unidentified.clear();
  }
}
