// A call's exchange with one peer: the signaling connection, the H.245 transport and the session on it. A forwarded
// call gets a new leg. The leg decides when the session starts, restarts it if the peer ignored it, and sends all
// pending messages in one write. call.ts interprets the messages.

import { TpktConnection, type TpktConnectionOwner } from './connection.ts';
import { H245Session } from './control/session.ts';
import type { H245Event, H245SessionOwner, H323LocalMedia } from './control/types.ts';
import type { H323Core, TerminalContext } from './core.ts';
import { type ReleaseReason, releaseReasons, targetFailure } from './failure.ts';
import { H245Transport, type H245TransportOwner } from './h245-transport.ts';
import type { H323History } from './history.ts';
import { type IncomingSignal, type OutgoingSignal, readSignal } from './signal.ts';
import { writeSignal } from './signal-write.ts';
import type { CallIdentity, H323Address, H323Failure } from './types.ts';

export interface CallLegOwner {
  readonly identity: CallIdentity;
  /** Schedules a flush, because there may be something to send. */
  scheduleFlush(): void;
  onOpen?(): void;
  onSignal(signal: IncomingSignal): void;
  emit(event: H245Event): void;
  /** If `release` is null, nothing more is sent. */
  end(by: string, failure: H323Failure, release: ReleaseReason | null): void;
}

/** The end of the H.245 session may arrive before the ReleaseComplete that gives the reason. */
const RELEASE_WAIT_MS = 500;
/** Maximum number of PDUs buffered before the session starts: capabilities, determination and a few indications. */
const EARLY_PDUS_MAX = 16;

export class H323CallLeg implements TpktConnectionOwner, H245TransportOwner, H245SessionOwner {
  /** Null until the call has its media, and after the session ends. */
  control: H245Session | null = null;
  readonly core: H323Core;
  readonly history: H323History | undefined;
  readonly #terminal: TerminalContext;
  readonly #owner: CallLegOwner;
  readonly #transport: H245Transport;
  #connection: TpktConnection | null = null;
  #signals: OutgoingSignal[] = [];
  #earlyPdus: Uint8Array[] = [];
  #isStarted = false;
  #hasReceivedPdu = false;
  #hasDigits = false;
  /** The first PDUs were sent in the Setup and have no response yet. Asterisk and peers before version 4 may ignore them there. */
  #hasPdusInSetup = false;
  /** No H.245 timeout fires before this time, because a peer may ignore H.245 while ringing. */
  #timeoutsDeferredUntilMs = Infinity;
  #pendingEnd: { readonly by: string; readonly failure: H323Failure; readonly atMs: number } | null = null;

  constructor(terminal: TerminalContext, owner: CallLegOwner) {
    this.core = terminal.core;
    this.history = terminal.history;
    this.#terminal = terminal;
    this.#owner = owner;
    this.#transport = new H245Transport(terminal.core, this, terminal.init.procedures.isTunnelling);
  }

  /** Whether either side wants H.245 before Connect. */
  get wantsEarlyH245(): boolean {
    return this.#terminal.init.procedures.isEarlyH245 || this.#hasDigits || this.#transport.isWantedByPeer;
  }

  dial(to: H323Address): void {
    this.#connection = TpktConnection.dial(this.core, to, this);
  }

  adopt(connection: TpktConnection, setup: IncomingSignal): void {
    this.#connection = connection;
    connection.adopt(this);
    this.#transport.onSignal(setup);
  }

  beginControl(media: H323LocalMedia): H245Session {
    const { core, init } = this.#terminal;
    this.control = new H245Session(this, { media, role: init.role, name: init.displayName, timeoutMs: core.timers.controlMs });
    return this.control;
  }

  onConnected(): void {
    this.#timeoutsDeferredUntilMs = this.core.nowMs() + this.core.timers.controlMs;
  }

  /** Sending digits starts H.245, because a peer that prompts for a PIN in early media does not connect without one. */
  sendInput(digits: string): void {
    this.#hasDigits = true;
    this.control?.sendInput(digits);
  }

  send(signal: OutgoingSignal): void {
    this.#signals.push(signal);
  }

  flush(): void {
    if (this.#connection?.isOpen !== true) return;
    if (this.control !== null && (this.wantsEarlyH245 || this.#timeoutsDeferredUntilMs < Infinity)) {
      this.#transport.establish();
      this.#maybeStart();
    }
    if (!this.#transport.isBinding) this.#write();
  }

  dueMs(): number {
    if (this.#pendingEnd !== null) return this.#pendingEnd.atMs;
    return Math.max(this.#timeoutsDeferredUntilMs, this.#transport.isPending ? 0 : (this.control?.dueMs() ?? Infinity));
  }

  expire(): void {
    if (this.#pendingEnd !== null) this.#owner.end(this.#pendingEnd.by, this.#pendingEnd.failure, releaseReasons.normal);
    else if (!this.#transport.isPending) this.control?.expire();
    else this.onTransportLost(targetFailure('h245-timeout', 'the peer neither tunneled H.245 nor opened a connection for it'), false);
  }

  /** If `release` is null, closes without notifying the peer. */
  close(release: ReleaseReason | null): void {
    if (release === null || this.#connection?.isOpen !== true || this.#signals[0]?.kind === 'setup') {
      this.control = null;
      this.#transport.close(true);
      this.#connection?.destroy();
      return;
    }
    // Flushes first, because the peer would ignore final DTMF digits inside a ReleaseComplete.
    this.#write();
    this.#endControl();
    this.#transport.close(false);
    this.send({ kind: 'releaseComplete', cause: release.cause, reason: release.reason });
    this.#write();
    this.#connection.close();
  }

  onOpen(): void {
    this.#owner.onOpen?.();
  }

  onPacket(payload: Uint8Array): void {
    const signal = readSignal(payload);
    if (typeof signal === 'string') {
      this.core.count('malformed');
      return this.#owner.end('protocol', targetFailure('garbage', signal), releaseReasons.protocol);
    }
    if (signal.callReference !== this.#owner.identity.callReference) return this.core.count('stray');
    if (signal.fault !== undefined) this.core.count('malformed');
    this.#owner.scheduleFlush();
    // Fast Connect is handled first, because PDUs in the same message depend on it.
    this.#owner.onSignal(signal);
    if (this.#connection?.isOpen !== true) return;
    this.#transport.onSignal(signal);
    const isTunnelRefused = !this.#transport.isUsable && !this.#hasReceivedPdu;
    const wasIgnoredInSetup = this.#hasPdusInSetup && (this.#hasReceivedPdu || signal.kind === 'connect');
    if (isTunnelRefused || wasIgnoredInSetup) {
      this.#isStarted = false;
      this.#hasPdusInSetup = false;
    }
  }

  onLost(failure: H323Failure): void {
    this.#owner.end(this.#pendingEnd?.by ?? 'transport', this.#pendingEnd?.failure ?? failure, null);
  }

  localHost(): string {
    return this.#connection?.localHost() ?? this.core.init.host;
  }

  onTransportChange(): void {
    this.#owner.scheduleFlush();
  }

  onPdu(bytes: Uint8Array): void {
    this.#hasReceivedPdu = true;
    this.#owner.scheduleFlush();
    this.#maybeStart();
    if (this.#isStarted) this.control?.receive(bytes);
    else if (this.#earlyPdus.length < EARLY_PDUS_MAX) this.#earlyPdus.push(new Uint8Array(bytes));
    else
      this.#owner.end(
        'protocol',
        targetFailure('flood', `more than ${EARLY_PDUS_MAX} H.245 PDUs before the session started`),
        releaseReasons.protocol,
      );
  }

  onTransportLost(failure: H323Failure, wasOpen: boolean): void {
    if (wasOpen) return this.#awaitRelease('transport', failure);
    const isFastConnectOnly = failure.cause === 'h245-timeout' && (this.control?.channels().length ?? 0) > 0;
    if (!isFastConnectOnly) return this.#owner.end(failure.cause, failure, releaseReasons.unavailable);
    // Simple endpoints (Annex F) have no H.245, and Fast Connect has already opened the channels.
    this.core.count('no-h245');
    this.#transport.close(true);
  }

  sendControl(pdu: Uint8Array): void {
    this.#transport.send(pdu);
  }

  onControl(event: H245Event): void {
    if (event.kind === 'response' && event.request === 'TCS') this.#hasPdusInSetup = false;
    this.#owner.emit(event);
  }

  onControlEnd(cause: string, detail: string): void {
    if (cause === 'remote') return this.#awaitRelease(cause, targetFailure('declined', detail));
    this.#owner.end(
      cause,
      targetFailure(cause, detail),
      cause === 'no-common-codec' ? releaseReasons.incompatible : releaseReasons.protocol,
    );
  }

  #maybeStart(): void {
    if (this.#isStarted || this.control === null || !this.#transport.isUsable) return;
    this.#isStarted = true;
    this.control.start();
    for (const pdu of this.#earlyPdus.splice(0)) this.control?.receive(pdu);
  }

  #endControl(): void {
    this.control?.end();
    this.control = null;
  }

  #awaitRelease(by: string, failure: H323Failure): void {
    this.#endControl();
    this.#pendingEnd ??= { by, failure, atMs: this.core.nowMs() + RELEASE_WAIT_MS };
    this.#owner.scheduleFlush();
  }

  #write(): void {
    this.#transport.flush(this.#signals);
    const payloads: Uint8Array[] = [];
    for (const signal of this.#signals.splice(0)) {
      signal.isTunnelling = this.#transport.isTunnelling;
      if (signal.kind === 'setup' && (signal.parallelH245 ?? signal.h245) !== undefined) this.#hasPdusInSetup = true;
      payloads.push(writeSignal(signal, this.#owner.identity, this.#terminal));
    }
    this.#connection?.send(payloads);
  }
}
