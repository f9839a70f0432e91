// Transports a call's H.245 PDUs (H.323, 8.2). They are tunneled in call signaling while both sides agree, and
// otherwise use a separate connection. The side that receives an H.245 address connects; a side that needs H.245 and
// has no address listens. The PDUs are interpreted in control/.

import { ipBytesOf } from './addresses.ts';
import { Connection, type ConnectionOwner } from './connection.ts';
import type { Core } from './core.ts';
import { socketFailure } from './failure.ts';
import type { ReadSignal, Signal } from './signal.ts';
import type { Address, H323Failure, Pipe, TcpListener } from './types.ts';

export interface PathOwner {
  localHost(): string;
  /** The transport's state changed, so pending work may be able to proceed. */
  onPathChange(): void;
  onPdu(bytes: Uint8Array): void;
  onPathLost(failure: H323Failure, wasOpen: boolean): void;
}

/** Maximum size of the PDUs in one message, which must fit in a 64 KiB packet with its other fields. */
const TUNNELLED_BYTES_MAX = 32_768;
/** A single message can request the capability set 30,000 times. */
const WAITING_PDUS_MAX = 1024;

const isBelow = (one: Address, other: Address): boolean =>
  (Buffer.compare(ipBytesOf(one.host), ipBytesOf(other.host)) || one.port - other.port) < 0;

const canName = ({ kind }: Signal): boolean => kind === 'setup' || kind === 'alerting' || kind === 'connect';

export class ControlPath implements ConnectionOwner {
  readonly carriesH245 = true;
  readonly #core: Core;
  readonly #owner: PathOwner;
  /** Once the peer has used the tunnel, only startH245 ends it, because gatekeepers insert messages that lack the tunneling flag. */
  #tunnel: 'offered' | 'used' | 'off';
  #own: 'none' | 'binding' | 'bound' | 'named' | 'asked' | 'dialling' | 'open' | 'closed' = 'none';
  #isAskedFor = false;
  /** Cisco gateways cannot read several PDUs in one message. */
  #isOneByOne = false;
  #peerAddress: Address | null = null;
  #listener: TcpListener | null = null;
  #connection: Connection | null = null;
  #pdus: Uint8Array[] = [];

  constructor(core: Core, owner: PathOwner, isTunnelling: boolean) {
    this.#core = core;
    this.#owner = owner;
    this.#tunnel = isTunnelling ? 'offered' : 'off';
  }

  get isTunnelling(): boolean {
    return this.#tunnel !== 'off';
  }

  get isUsable(): boolean {
    return this.isTunnelling || this.#own === 'open';
  }

  /** Neither usable yet nor abandoned. */
  get isAwaited(): boolean {
    return !this.isUsable && this.#own !== 'closed';
  }

  get isWantedByPeer(): boolean {
    return this.isTunnelling ? this.#tunnel === 'used' : this.#isAskedFor || this.#peerAddress !== null;
  }

  /** Signaling messages wait while the port is being bound, because one of them must carry it. */
  get isBinding(): boolean {
    return this.#own === 'binding';
  }

  take(signal: ReadSignal): void {
    const isAsking = signal.reason === 'startH245';
    if (signal.isFromCisco) this.#isOneByOne = true;
    if (this.#tunnel === 'offered' && signal.isTunnelling === false) {
      this.#tunnel = 'off';
      this.#pdus = [];
    }
    if (this.isTunnelling) {
      for (const pdu of signal.parallelH245 ?? signal.h245 ?? []) {
        this.#tunnel = 'used';
        this.#owner.onPdu(pdu);
      }
    }
    if (isAsking) {
      this.#tunnel = 'off';
      this.#isAskedFor = true;
    }
    if (signal.h245Address == null) return;
    // If both sides sent startH245 simultaneously, the lower address yields (8.2.3).
    const ours = isAsking && this.#own === 'asked' ? this.#address() : null;
    if (ours === null || isBelow(ours, signal.h245Address)) this.#peerAddress = signal.h245Address;
  }

  /** Takes the next step toward a separate connection, unless a transport exists. */
  establish(): void {
    if (this.isTunnelling || this.#connection !== null || this.#own === 'closed') return;
    if (this.#peerAddress !== null) this.#dial(this.#peerAddress);
    else if (this.#own === 'none') void this.#listen();
  }

  send(pdu: Uint8Array): void {
    if (pdu.length > TUNNELLED_BYTES_MAX) this.#core.count('oversized');
    else if (this.#pdus.length === WAITING_PDUS_MAX) this.#core.count('flood');
    else if (this.isTunnelling || this.#own !== 'closed') this.#pdus.push(pdu);
  }

  /** Sends the queued PDUs or adds them to the outgoing `signals`, along with the local H.245 address. */
  flush(signals: Signal[]): void {
    if (this.#listener !== null) this.#nameAddress(signals);
    if (this.#pdus.length === 0 || !this.isUsable) return;
    if (this.isTunnelling) this.#fillTunnel(signals);
    else this.#connection?.send(this.#pdus.splice(0));
  }

  /** The tunnel remains usable for the final PDUs. */
  close(isSilent: boolean): void {
    this.#become('closed');
    if (isSilent) return this.#connection?.destroy();
    this.#connection?.send(this.#pdus.splice(0));
    this.#connection?.close();
  }

  onOpen(): void {
    this.#become('open');
    this.#owner.onPathChange();
  }

  onPacket(payload: Uint8Array): void {
    this.#owner.onPdu(payload);
  }

  onLost(failure: H323Failure): void {
    if (this.#own === 'closed') return;
    const wasOpen = this.#own === 'open';
    this.#become('closed');
    this.#owner.onPathLost({ ...failure, detail: `H.245: ${failure.detail}` }, wasOpen);
  }

  #become(own: 'dialling' | 'open' | 'closed'): void {
    this.#own = own;
    this.#listener?.close();
    this.#listener = null;
  }

  #dial(to: Address): void {
    this.#become('dialling');
    const dialled = Connection.dial(this.#core, to, this);
    if (dialled instanceof Connection) this.#connection = dialled;
    else this.onLost(dialled);
  }

  /** An H.245 connection does not identify its call, so each call listens on a separate port. */
  async #listen(): Promise<void> {
    this.#own = 'binding';
    try {
      const listener = await this.#core.tcp.listen(0, (pipe, from) => this.#accept(pipe, from));
      if (!this.isBinding) return listener.close();
      this.#listener = listener;
      this.#own = 'bound';
      this.#owner.onPathChange();
    } catch (error) {
      if (this.isBinding) this.onLost(socketFailure((error as NodeJS.ErrnoException).code ?? '', null, 'listening'));
    }
  }

  /** Accepts from any allowed target, not only the signaling peer, because a gatekeeper may route signaling and leave H.245 direct. */
  #accept(pipe: Pipe, from: Address): Connection | null {
    if (this.#listener === null) return null;
    try {
      this.#core.init.admit?.(from.host, from.port);
    } catch {
      this.#core.count('h245-stranger');
      return null;
    }
    this.#connection = Connection.accept(this.#core, pipe, this);
    this.#connection.onOpen();
    return this.#connection;
  }

  #address(): Address | null {
    return this.#listener && { host: this.#owner.localHost(), port: this.#listener.port };
  }

  #nameAddress(signals: Signal[]): void {
    const h245Address = this.#address();
    const carriers = signals.filter(canName);
    for (const signal of carriers) signal.h245Address = h245Address;
    if (this.#own !== 'bound') return;
    this.#own = carriers.length > 0 ? 'named' : 'asked';
    if (carriers.length === 0) signals.push({ kind: 'facility', reason: 'startH245', h245Address });
  }

  #fillTunnel(signals: Signal[]): void {
    let carrier = signals.at(-1);
    // Asterisk ignores PDUs in Alerting.
    if (carrier?.kind === 'alerting') carrier = undefined;
    while (this.#pdus.length > 0) {
      let bytes = 0;
      const beyond = this.#pdus.findIndex((pdu, index) => {
        bytes += pdu.length + 2;
        return index > 0 && (this.#isOneByOne || bytes > TUNNELLED_BYTES_MAX);
      });
      const pdus = this.#pdus.splice(0, beyond < 0 ? Infinity : beyond);
      if (carrier === undefined) signals.push({ kind: 'facility', h245: pdus });
      // In h245Control, the PDUs would cancel Fast Connect (8.2.4).
      else if (carrier.kind === 'setup' && carrier.fastStart !== undefined) carrier.parallelH245 = pdus;
      else carrier.h245 = pdus;
      carrier = undefined;
    }
  }
}
