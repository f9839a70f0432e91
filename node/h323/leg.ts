// A call's exchange with one peer: the signaling connection, the H.245 transport and the session on it. A forwarded
// call gets a new leg. The leg decides when the session starts, restarts it if the peer ignored it, and sends all
// pending messages in one write. call.ts interprets the messages.

import { Connection, type ConnectionOwner } from './connection.ts';
import { createControl } from './control/session.ts';
import type { Control, ControlEvent, ControlOwner, LocalMedia } from './control/types.ts';
import { ControlPath, type PathOwner } from './control-path.ts';
import type { CallIdentity, Home } from './core.ts';
import { type Release, releases, targetFailure } from './failure.ts';
import { type ReadSignal, readSignal, type Signal } from './signal.ts';
import { writeSignal } from './signal-write.ts';
import type { Address, H323Failure } from './types.ts';

export interface LegOwner {
  readonly identity: CallIdentity;
  /** Schedules a flush, because there may be something to send. */
  touch(): void;
  onOpen?(): void;
  onSignal(signal: ReadSignal): void;
  tell(event: ControlEvent): void;
  /** If `release` is null, nothing more is sent. */
  end(by: string, failure: H323Failure, release: Release | null): void;
}

/** The end of the H.245 session may arrive before the ReleaseComplete that gives the reason. */
const RELEASE_WAIT_MS = 500;
/** Maximum number of PDUs buffered before the session starts: capabilities, determination and a few indications. */
const EARLY_PDUS_MAX = 16;

export class Leg implements ConnectionOwner, PathOwner, ControlOwner {
  /** Null until the call has its media, and after the session ends. */
  control: Control | null = null;
  readonly #home: Home;
  readonly #owner: LegOwner;
  readonly #path: ControlPath;
  #connection: Connection | null = null;
  #signals: Signal[] = [];
  #earlyPdus: Uint8Array[] = [];
  #isStarted = false;
  #isHeard = false;
  #hasKeys = false;
  /** The first PDUs were sent in the Setup and have no response yet. Asterisk and peers before version 4 may ignore them there. */
  #isInSetup = false;
  /** No H.245 timeout fires before this time, because a peer may ignore H.245 while ringing. */
  #patientUntilMs = Infinity;
  #ending: { readonly by: string; readonly failure: H323Failure; readonly atMs: number } | null = null;

  constructor(home: Home, owner: LegOwner) {
    this.#home = home;
    this.#owner = owner;
    this.#path = new ControlPath(home.core, this, home.init.procedures.isTunnelling);
  }

  /** Whether either side wants H.245 before Connect. */
  get isEarly(): boolean {
    return this.#home.init.procedures.isEarlyH245 || this.#hasKeys || this.#path.isWantedByPeer;
  }

  dial(to: Address): void {
    const dialled = Connection.dial(this.#home.core, to, this);
    if (dialled instanceof Connection) this.#connection = dialled;
    else this.onLost(dialled);
  }

  adopt(connection: Connection, setup: ReadSignal): void {
    this.#connection = connection;
    connection.adopt(this);
    this.#path.take(setup);
  }

  beginControl(media: LocalMedia): Control {
    const { core, init } = this.#home;
    this.control = createControl(this, { media, role: init.role, name: init.displayName, timeoutMs: core.timers.controlMs });
    return this.control;
  }

  onConnected(): void {
    this.#patientUntilMs = this.nowMs() + this.#home.core.timers.controlMs;
  }

  /** Sending digits starts H.245, because a peer that prompts for a PIN in early media does not connect without one. */
  sendInput(digits: string): void {
    this.#hasKeys = true;
    this.control?.sendInput(digits);
  }

  send(signal: Signal): void {
    this.#signals.push(signal);
  }

  flush(): void {
    if (this.#connection?.isOpen !== true) return;
    if (this.control !== null && (this.isEarly || this.#patientUntilMs < Infinity)) {
      this.#path.establish();
      this.#maybeStart();
    }
    if (!this.#path.isBinding) this.#write();
  }

  dueMs(): number {
    if (this.#ending !== null) return this.#ending.atMs;
    return Math.max(this.#patientUntilMs, this.#path.isAwaited ? 0 : (this.control?.dueMs() ?? Infinity));
  }

  expire(): void {
    if (this.#ending !== null) this.#owner.end(this.#ending.by, this.#ending.failure, releases.normal);
    else if (!this.#path.isAwaited) this.control?.expire();
    else this.onPathLost(targetFailure('h245-timeout', 'the peer neither tunneled H.245 nor opened a connection for it'), false);
  }

  /** If `release` is null, closes without notifying the peer. */
  close(release: Release | null): void {
    if (release === null || this.#connection?.isOpen !== true || this.#signals[0]?.kind === 'setup') {
      this.control = null;
      this.#path.close(true);
      this.#connection?.destroy();
      return;
    }
    // Flushes first, because the peer would ignore final DTMF digits inside a ReleaseComplete.
    this.#write();
    this.#endControl();
    this.#path.close(false);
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
      this.count('malformed');
      return this.#owner.end('protocol', targetFailure('garbage', signal), releases.protocol);
    }
    if (signal.callReference !== this.#owner.identity.callReference) return this.count('stray');
    if (signal.fault !== undefined) this.count('malformed');
    this.#owner.touch();
    // Fast Connect is handled first, because PDUs in the same message depend on it.
    this.#owner.onSignal(signal);
    if (this.#connection?.isOpen !== true) return;
    this.#path.take(signal);
    const isTunnelRefused = !this.#path.isUsable && !this.#isHeard;
    const isOverlooked = this.#isInSetup && (this.#isHeard || signal.kind === 'connect');
    if (isTunnelRefused || isOverlooked) {
      this.#isStarted = false;
      this.#isInSetup = false;
    }
  }

  onLost(failure: H323Failure): void {
    this.#owner.end(this.#ending?.by ?? 'transport', this.#ending?.failure ?? failure, null);
  }

  localHost(): string {
    return this.#connection?.localHost() ?? this.#home.core.init.host;
  }

  onPathChange(): void {
    this.#owner.touch();
  }

  onPdu(bytes: Uint8Array): void {
    this.#isHeard = true;
    this.#owner.touch();
    this.#maybeStart();
    if (this.#isStarted) this.control?.receive(bytes);
    else if (this.#earlyPdus.length < EARLY_PDUS_MAX) this.#earlyPdus.push(new Uint8Array(bytes));
    else
      this.#owner.end(
        'protocol',
        targetFailure('flood', `more than ${EARLY_PDUS_MAX} H.245 PDUs before the session started`),
        releases.protocol,
      );
  }

  onPathLost(failure: H323Failure, wasOpen: boolean): void {
    if (wasOpen) return this.#awaitRelease('transport', failure);
    const isFastAlone = failure.cause === 'h245-timeout' && (this.control?.channels().length ?? 0) > 0;
    if (!isFastAlone) return this.#owner.end(failure.cause, failure, releases.unavailable);
    // Simple endpoints (Annex F) have no H.245, and Fast Connect has already opened the channels.
    this.count('no-h245');
    this.#path.close(true);
  }

  nowMs(): number {
    return this.#home.core.nowMs();
  }

  random(): number {
    return this.#home.core.init.random();
  }

  count(kind: string): void {
    this.#home.core.count(kind);
  }

  sendControl(pdu: Uint8Array): void {
    this.#path.send(pdu);
  }

  onControl(event: ControlEvent): void {
    if (event.kind === 'response' && event.request === 'TCS') this.#isInSetup = false;
    this.#owner.tell(event);
  }

  onControlEnd(cause: string, detail: string): void {
    if (cause === 'remote') return this.#awaitRelease(cause, targetFailure('declined', detail));
    this.#owner.end(cause, targetFailure(cause, detail), cause === 'no-common-codec' ? releases.incompatible : releases.protocol);
  }

  #maybeStart(): void {
    if (this.#isStarted || this.control === null || !this.#path.isUsable) return;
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
    this.#ending ??= { by, failure, atMs: this.nowMs() + RELEASE_WAIT_MS };
    this.#owner.touch();
  }

  #write(): void {
    this.#path.flush(this.#signals);
    const payloads: Uint8Array[] = [];
    for (const signal of this.#signals.splice(0)) {
      signal.isTunnelling = this.#path.isTunnelling;
      if (signal.kind === 'setup' && (signal.parallelH245 ?? signal.h245) !== undefined) this.#isInSetup = true;
      payloads.push(writeSignal(signal, this.#owner.identity, this.#home));
    }
    this.#connection?.send(payloads);
  }
}
