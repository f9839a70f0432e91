// Handles an outgoing call until it is connected (H.323, 8.1): admission, Setup, the callee's responses including Fast
// Connect, and forwarding. The gatekeeper decides whether the Setup goes directly to the callee or is routed through
// it.

import type { AddressFailure } from '../dns/address-rotation.ts';
import type { Failover } from '../dns/failover.ts';
import { createGuid } from './addresses.ts';
import { BaseH323Call } from './call.ts';
import type { H323Destination, TerminalContext } from './core.ts';
import { type ReleaseReason, releaseReasons, targetFailure } from './failure.ts';
import { H323CallLeg } from './leg.ts';
import type { Grant } from './ras/types.ts';
import type { CallForward, IncomingSignal } from './signal.ts';
import type { H323Address, H323CallInit, H323Failure } from './types.ts';

/** Breaks forwarding loops. */
const FORWARDS_MAX = 5;

export class OutgoingCall extends BaseH323Call {
  dialed: H323Address | undefined;
  #destination: H323Destination;
  /** Set until a connection to a host name has opened. */
  #failover: Failover | undefined;
  #forwardCount = 0;
  #isJoining = false;
  #isFastConnectOffered = false;

  constructor(terminal: TerminalContext, callReference: number, init: H323CallInit) {
    const { random } = terminal.core.init;
    super(terminal, { direction: 'out', callReference, callId: createGuid(random), conferenceId: createGuid(random) }, init.bitsPerSecond);
    this.listener = init.onEvent;
    this.media = init.media;
    this.#destination = { aliases: init.to, address: init.address };
    this.#failover = init.failover;
    if (!this.rejectIfOverloaded()) this.#begin();
  }

  override onAdmitted(grant: Grant): void {
    super.onAdmitted(grant);
    this.#sendSetup(grant);
  }

  onOpen(): void {
    this.#failover?.succeed();
    this.#failover = undefined;
    this.waitFor(this.terminal.core.timers.setupMs);
  }

  override onWake(nowMs: number): void {
    const isSilent = nowMs >= (this.#failover?.deadlineMs ?? Infinity);
    if (!isSilent || !this.#failOver('silent')) super.onWake(nowMs);
  }

  override end(by: string, failure: H323Failure, release: ReleaseReason | null): void {
    const isUnreachable = by === 'transport' && failure.side === 'target';
    if (!isUnreachable || !this.#failOver(failure.cause.includes('timeout') ? 'silent' : 'refused')) super.end(by, failure, release);
  }

  /** Places the call again at the next address of the host name. Returns false if there is none. */
  #failOver(failure: AddressFailure): boolean {
    const { aliases, address } = this.#destination;
    if (this.state === 'over' || address === null || !this.#failover?.advance(failure)) return false;
    this.releaseLeg(null);
    this.#destination = { aliases, address: { ...address, host: this.#failover.address } };
    this.#begin();
    return true;
  }

  override onSignal(signal: IncomingSignal): void {
    super.onSignal(signal);
    if (this.leg === null || this.state === 'active') return;
    const { kind, forward, fault } = signal;
    if (forward !== undefined) return this.#followForward(forward);
    if (kind === 'connect' && fault !== undefined)
      return this.end('protocol', targetFailure('garbage', `Connect: ${fault}`), releaseReasons.protocol);
    if (kind === 'alerting') this.#advance('delivered');
    else if (kind === 'callProceeding' || kind === 'progress' || kind === 'setupAcknowledge') this.#advance('proceeding');
    if (this.#isFastConnectOffered) this.#handleFastConnect(signal);
    if (kind === 'connect') this.becomeActive();
  }

  #begin(): void {
    const { aliases, address } = this.#destination;
    if (this.terminal.ras !== null) this.requestAdmission(this.terminal.ras, this.#destination);
    else if (address !== null) this.#sendSetup({ address, peerAliases: aliases, bitsPerSecond: this.bitsPerSecond, endpointId: null });
    else this.end('local', targetFailure('not-found', 'no address to call, and no gatekeeper to resolve the alias'), null);
  }

  #sendSetup({ address, peerAliases, bitsPerSecond, endpointId, tokens }: Grant): void {
    if (this.media === null) return;
    const leg = new H323CallLeg(this.terminal, this);
    this.leg = leg;
    const control = leg.beginControl(this.media);
    const offers = this.terminal.init.procedures.isFastConnect ? control.offerFastConnect() : [];
    this.#isFastConnectOffered = offers.length > 0;
    if (!this.#isFastConnectOffered) control.openChannels();
    // A routing gatekeeper receives the dialed address, not its own.
    const to = { aliases: peerAliases, address: endpointId === null ? address : this.#destination.address };
    const hasVideo = this.media.video !== null || this.media.content !== null;
    const invitation = { to, bitsPerSecond, endpointId, tokens, hasVideo, isJoining: this.#isJoining };
    leg.send({ kind: 'setup', invitation, fastStart: this.#isFastConnectOffered ? offers : undefined });
    if (this.#failover !== undefined) this.waitFor(this.#failover.deadlineMs - this.terminal.core.nowMs());
    this.dialed = address;
    if (this.terminal.history !== undefined) this.terminal.history.dialed = address;
    leg.dial(address);
  }

  #advance(state: 'proceeding' | 'delivered'): void {
    if (this.state === state || this.state === 'delivered') return;
    if (this.state === 'initiated') this.waitFor(this.terminal.core.timers.ringMs);
    this.state = state;
    this.emit({ kind: state === 'delivered' ? 'alerting' : 'proceeding' });
  }

  /** The first message that mentions Fast Connect decides. A Connect without it is a rejection (8.1.7). */
  #handleFastConnect({ kind, fastStart = [], isFastRefused }: IncomingSignal): void {
    if (fastStart.length === 0 && isFastRefused !== true && kind !== 'connect') return;
    this.#isFastConnectOffered = false;
    if (fastStart.length > 0) this.leg?.control?.applyFastConnectAnswer(fastStart);
    this.leg?.control?.openChannels();
  }

  #followForward({ aliases, address, conferenceId }: CallForward): void {
    if (++this.#forwardCount > FORWARDS_MAX)
      return this.end('protocol', targetFailure('redirect-limit', `forwarded more than ${FORWARDS_MAX} times`), releaseReasons.normal);
    if (this.channels().length > 0) this.emit({ kind: 'channels' });
    this.releaseLeg(releaseReasons.forwarded);
    if (this.state === 'over') return;
    this.state = 'initiated';
    // With the old ID, a gatekeeper could confuse the new call with the one it is clearing.
    this.identity.callId = createGuid(this.terminal.core.init.random);
    // Without a gatekeeper, an alias with no address can only refer to the same host.
    const fallbackAddress = this.terminal.ras === null ? this.#destination.address : null;
    this.#destination = { aliases: aliases.length > 0 ? aliases : this.#destination.aliases, address: address ?? fallbackAddress };
    if (conferenceId !== undefined) {
      this.identity.conferenceId = conferenceId;
      this.#isJoining = true;
    }
    this.#begin();
  }
}
