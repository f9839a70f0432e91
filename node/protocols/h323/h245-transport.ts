// Transports a call's H.245 PDUs (H.323, 8.2). They are tunneled in call signaling while both sides agree, and
// otherwise use a separate connection. The side that receives an H.245 address connects; a side that needs H.245 and
// has no address listens. The PDUs are interpreted in control/.

import { ipBytesOf } from './addresses.ts';
import { TpktConnection, type TpktConnectionOwner } from './connection.ts';
import type { H323Core } from './core.ts';
import { socketFailure } from './failure.ts';
import type { H323History } from './history.ts';
import type { IncomingSignal, OutgoingSignal } from './signal.ts';
import type { H323Address, H323Failure, TcpListener, TcpStream } from './types.ts';

export interface H245TransportOwner {
  readonly history: H323History | undefined;
  localHost(): string;
  /** The transport's state changed, so pending work may be able to proceed. */
  onTransportChange(): void;
  onPdu(bytes: Uint8Array): void;
  onTransportLost(failure: H323Failure, wasOpen: boolean): void;
}

/** Maximum size of the PDUs in one message, which must fit in a 64 KiB packet with its other fields. */
const TUNNELED_BYTES_MAX = 32_768;
/** A single message can request the capability set 30,000 times. */
const QUEUED_PDUS_MAX = 1024;

const isLowerAddress = (one: H323Address, other: H323Address): boolean =>
  (Buffer.compare(ipBytesOf(one.host), ipBytesOf(other.host)) || one.port - other.port) < 0;

const canCarryH245Address = ({ kind }: OutgoingSignal): boolean => kind === 'setup' || kind === 'alerting' || kind === 'connect';

export class H245Transport implements TpktConnectionOwner {
  readonly carriesH245 = true;
  readonly #core: H323Core;
  readonly #owner: H245TransportOwner;
  /** Once the peer has used the tunnel, only startH245 ends it, because gatekeepers insert messages that lack the tunneling flag. */
  #tunnel: 'offered' | 'used' | 'off';
  #connectionState: 'none' | 'binding' | 'bound' | 'advertised' | 'requested' | 'dialing' | 'open' | 'closed' = 'none';
  #isRequestedByPeer = false;
  /** Cisco gateways cannot read several PDUs in one message. */
  #sendsOnePduPerMessage = false;
  #peerAddress: H323Address | null = null;
  #listener: TcpListener | null = null;
  #connection: TpktConnection | null = null;
  #pdus: Uint8Array[] = [];

  constructor(core: H323Core, owner: H245TransportOwner, isTunnelling: boolean) {
    this.#core = core;
    this.#owner = owner;
    this.#tunnel = isTunnelling ? 'offered' : 'off';
  }

  get history(): H323History | undefined {
    return this.#owner.history;
  }

  get isTunnelling(): boolean {
    return this.#tunnel !== 'off';
  }

  get isUsable(): boolean {
    return this.isTunnelling || this.#connectionState === 'open';
  }

  /** Neither usable yet nor abandoned. */
  get isPending(): boolean {
    return !this.isUsable && this.#connectionState !== 'closed';
  }

  get isWantedByPeer(): boolean {
    return this.isTunnelling ? this.#tunnel === 'used' : this.#isRequestedByPeer || this.#peerAddress !== null;
  }

  /** Signaling messages wait while the port is being bound, because one of them must carry it. */
  get isBinding(): boolean {
    return this.#connectionState === 'binding';
  }

  onSignal(signal: IncomingSignal): void {
    const isStartH245 = signal.reason === 'startH245';
    if (signal.isFromCisco) this.#sendsOnePduPerMessage = true;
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
    if (isStartH245) {
      this.#tunnel = 'off';
      this.#isRequestedByPeer = true;
    }
    if (signal.h245Address == null) return;
    // If both sides sent startH245 simultaneously, the lower address yields (8.2.3).
    const localAddress = isStartH245 && this.#connectionState === 'requested' ? this.#localAddress() : null;
    if (localAddress === null || isLowerAddress(localAddress, signal.h245Address)) this.#peerAddress = signal.h245Address;
  }

  /** Takes the next step toward a separate connection, unless a transport exists. */
  establish(): void {
    if (this.isTunnelling || this.#connection !== null || this.#connectionState === 'closed') return;
    if (this.#peerAddress !== null) this.#dial(this.#peerAddress);
    else if (this.#connectionState === 'none') void this.#listen();
  }

  send(pdu: Uint8Array): void {
    if (pdu.length > TUNNELED_BYTES_MAX) this.#core.count('oversized');
    else if (this.#pdus.length === QUEUED_PDUS_MAX) this.#core.count('flood');
    else if (this.isTunnelling || this.#connectionState !== 'closed') this.#pdus.push(pdu);
  }

  /** Sends the queued PDUs or adds them to the outgoing `signals`, along with the local H.245 address. */
  flush(signals: OutgoingSignal[]): void {
    if (this.#listener !== null) this.#advertiseAddress(signals);
    if (this.#pdus.length === 0 || !this.isUsable) return;
    if (this.isTunnelling) this.#fillTunnel(signals);
    else this.#connection?.send(this.#pdus.splice(0));
  }

  /** The tunnel remains usable for the final PDUs. */
  close(isSilent: boolean): void {
    this.#setState('closed');
    if (isSilent) return this.#connection?.destroy();
    this.#connection?.send(this.#pdus.splice(0));
    this.#connection?.close();
  }

  onOpen(): void {
    this.#setState('open');
    this.#owner.onTransportChange();
  }

  onPacket(payload: Uint8Array): void {
    this.#owner.onPdu(payload);
  }

  onLost(failure: H323Failure): void {
    if (this.#connectionState === 'closed') return;
    const wasOpen = this.#connectionState === 'open';
    this.#setState('closed');
    this.#owner.onTransportLost({ ...failure, detail: `H.245: ${failure.detail}` }, wasOpen);
  }

  #setState(state: 'dialing' | 'open' | 'closed'): void {
    this.#connectionState = state;
    this.#listener?.close();
    this.#listener = null;
  }

  #dial(to: H323Address): void {
    this.#setState('dialing');
    this.#connection = TpktConnection.dial(this.#core, to, this);
  }

  /** An H.245 connection does not identify its call, so each call listens on a separate port. */
  async #listen(): Promise<void> {
    this.#connectionState = 'binding';
    try {
      const listener = await this.#core.tcp.listen(0, (stream, from) => this.#accept(stream, from));
      if (!this.isBinding) return listener.close();
      this.#listener = listener;
      this.#connectionState = 'bound';
      this.#owner.onTransportChange();
    } catch (error) {
      if (this.isBinding) this.onLost(socketFailure((error as NodeJS.ErrnoException).code ?? '', null, 'listening'));
    }
  }

  /** Accepts from any allowed target, not only the signaling peer, because a gatekeeper may route signaling and leave H.245 direct. */
  #accept(stream: TcpStream, from: H323Address): TpktConnection | null {
    if (this.#listener === null) return null;
    try {
      this.#core.init.admit?.(from.host, from.port);
    } catch {
      this.#core.count('h245-stranger');
      return null;
    }
    this.#connection = TpktConnection.accept(this.#core, stream, from, this);
    this.#connection.onOpen();
    return this.#connection;
  }

  #localAddress(): H323Address | null {
    return this.#listener && { host: this.#owner.localHost(), port: this.#listener.port };
  }

  #advertiseAddress(signals: OutgoingSignal[]): void {
    const h245Address = this.#localAddress();
    const carriers = signals.filter(canCarryH245Address);
    for (const signal of carriers) signal.h245Address = h245Address;
    if (this.#connectionState !== 'bound') return;
    this.#connectionState = carriers.length > 0 ? 'advertised' : 'requested';
    if (carriers.length === 0) signals.push({ kind: 'facility', reason: 'startH245', h245Address });
  }

  #fillTunnel(signals: OutgoingSignal[]): void {
    let carrier = signals.at(-1);
    // Asterisk ignores PDUs in Alerting.
    if (carrier?.kind === 'alerting') carrier = undefined;
    while (this.#pdus.length > 0) {
      let bytes = 0;
      const overflowIndex = this.#pdus.findIndex((pdu, index) => {
        bytes += pdu.length + 2;
        return index > 0 && (this.#sendsOnePduPerMessage || bytes > TUNNELED_BYTES_MAX);
      });
      const pdus = this.#pdus.splice(0, overflowIndex < 0 ? Infinity : overflowIndex);
      if (carrier === undefined) signals.push({ kind: 'facility', h245: pdus });
      // In h245Control, the PDUs would cancel Fast Connect (8.2.4).
      else if (carrier.kind === 'setup' && carrier.fastStart !== undefined) carrier.parallelH245 = pdus;
      else carrier.h245 = pdus;
      carrier = undefined;
    }
  }
}
