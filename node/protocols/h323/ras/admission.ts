// Handles one call's RAS exchanges with the gatekeeper: admission, bandwidth, periodic reports and disengage (H.225.0,
// 7.11 to 7.15). A pre-granted call (preGrantedARQ) sends neither ARQ nor DRQ. If the gatekeeper has lost the
// registration, the call waits for a new one and retries once, as room systems do.

import type { TimerEntry } from '../../../base/clock.ts';
import { fromAliases, fromTransport, toAliases, toTransport } from '../addresses.ts';
import type { PerCallInfo, RasBody } from '../codec/ras.ts';
import { bandwidthUnits, bitsEachWay } from '../codec/ras-messages.ts';
import { targetFailure } from '../failure.ts';
import type { H323Address } from '../types.ts';
import type { RasChannel, RasOutcome } from './channel.ts';
import type { RasFailure } from './failure.ts';
import type { AdmissionInit, AdmissionListener, Grant, RasComponents, RasTerminal } from './types.ts';

const POINT_TO_POINT = { pointToPoint: null };
/** Maximum number of a peer's aliases. They are copied from a Setup to the ARQ and from an ACF to the Setup, and must fit in the packet. */
const ALIASES_MAX = 16;
/** The same limit for an ACF's tokens. Larger ones are dropped. */
const TOKENS_BYTES_MAX = 8192;

/** The result of a full registration. */
export interface RasBinding {
  readonly endpointId: string;
  readonly gatekeeperId: string | undefined;
  /** The gatekeeper's call signaling address, if it routes calls. */
  readonly signalAddress: H323Address | null;
  readonly preGranted: RasBody<'registrationConfirm'>['preGrantedARQ'];
  readonly timeToLiveS: number | undefined;
}

export interface AdmissionOwner {
  readonly components: RasComponents;
  readonly terminal: RasTerminal;
  readonly channel: RasChannel;
  readonly admissions: Set<CallAdmission>;
  /** Starts or rejects the admission, immediately or after the pending registration completes. */
  submit(admission: CallAdmission): void;
  /** Reports that the gatekeeper no longer has this binding. */
  onBindingLost(binding: RasBinding, failure: RasFailure): void;
  report(call: PerCallInfo): void;
}

/** The fields that identify a call in the gatekeeper's requests. */
export type RasCallId = Pick<RasBody<'infoRequest'>, 'callReferenceValue' | 'callIdentifier'>;

interface AdmissionGrant extends Pick<Grant, 'peerAliases' | 'tokens'> {
  readonly address: H323Address | null;
  readonly units: number;
  readonly isRouted: boolean;
  readonly reportEveryS: number | undefined;
}

export class CallAdmission {
  readonly #owner: AdmissionOwner;
  readonly #init: AdmissionInit;
  readonly #listener: AdmissionListener;
  #state: 'waiting' | 'asking' | 'admitted' | 'over' = 'waiting';
  /** The binding under which the gatekeeper admitted the call, or null. */
  #admittedBinding: RasBinding | null = null;
  #preGrantedUnitsMax = Infinity;
  #bitsPerSecond: number;
  #isRouted = false;
  #isSecondAttempt = false;
  #bandwidthRequestNumber = 0;
  #reportTimer: TimerEntry | null = null;

  constructor(owner: AdmissionOwner, init: AdmissionInit, listener: AdmissionListener) {
    this.#owner = owner;
    this.#init = init;
    this.#listener = listener;
    this.#bitsPerSecond = init.bitsPerSecond;
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting';
  }

  get isAdmitted(): boolean {
    return this.#state === 'admitted';
  }

  /** Matches by call identifier if there is one, because a routed call has a different reference on each leg. */
  matches({ callIdentifier, callReferenceValue }: RasCallId): boolean {
    if (callIdentifier?.guid.some((byte) => byte !== 0)) return Buffer.compare(callIdentifier.guid, this.#init.callId) === 0;
    return (callReferenceValue & 0x7fff) === this.#init.callReference;
  }

  request(binding: RasBinding): void {
    this.#state = 'asking';
    const grant = preGrantedAdmission(binding, this.#init);
    if (grant !== null) {
      this.#preGrantedUnitsMax = grant.units;
      return this.#defer(() => this.#grant(binding, grant));
    }
    const { terminal, channel } = this.#owner;
    const { direction, peerAliases, peerAddress } = this.#init;
    const peer = { aliases: peerAliases.slice(0, ALIASES_MAX), address: peerAddress };
    const [caller, callee] = direction === 'out' ? [terminal, peer] : [peer, terminal];
    const request = {
      ...this.#identifiers(binding),
      callType: POINT_TO_POINT,
      destinationInfo: callee.aliases.length > 0 ? toAliases(callee.aliases) : undefined,
      destCallSignalAddress: callee.address === null ? undefined : toTransport(callee.address),
      srcInfo: toAliases(caller.aliases),
      srcCallSignalAddress: caller.address === null ? undefined : toTransport(caller.address),
      bandWidth: bandwidthUnits(this.#bitsPerSecond),
      activeMC: false,
      answerCall: direction === 'in',
      canMapAlias: true,
      willSupplyUUIEs: false,
      canMapSrcAlias: false,
    };
    channel.request('ARQ', request, (outcome) => this.#onResponse(binding, outcome));
  }

  rejectSoon(failure: RasFailure): void {
    this.#state = 'asking';
    this.#defer(() => this.#reject(failure));
  }

  /** Sends a BRQ for an admitted call. One `onBandwidth` follows. A later request replaces a pending one. */
  requestBandwidth(bitsPerSecond: number): void {
    if (!this.isAdmitted) return;
    if (this.#admittedBinding === null)
      return this.#defer(() => this.applyBandwidth(Math.min(bitsPerSecond, bitsEachWay(this.#preGrantedUnitsMax))));
    const { channel } = this.#owner;
    const answeredCall = this.#init.direction === 'in';
    const request = { ...this.#identifiers(this.#admittedBinding), bandWidth: bandwidthUnits(bitsPerSecond), answeredCall };
    channel.abandon(this.#bandwidthRequestNumber);
    this.#bandwidthRequestNumber = channel.request('BRQ', request, (outcome) => {
      this.#bandwidthRequestNumber = 0;
      if (this.isAdmitted)
        this.applyBandwidth(outcome.ok ? Math.min(bitsPerSecond, bitsEachWay(outcome.confirm.bandWidth)) : this.#bitsPerSecond);
    });
  }

  applyBandwidth(bitsPerSecond: number): void {
    this.#bitsPerSecond = bitsPerSecond;
    this.#listener.onBandwidth(bitsPerSecond);
  }

  /** Sends a DRQ. Safe at any time, including twice or before the gatekeeper has responded. */
  disengage(): void {
    const admittedBinding = this.#admittedBinding;
    this.discard();
    if (admittedBinding === null) return;
    const request = {
      ...this.#identifiers(admittedBinding),
      disengageReason: { normalDrop: null },
      answeredCall: this.#init.direction === 'in',
    };
    this.#owner.channel.request('DRQ', request, () => {});
  }

  drop(detail: string): void {
    this.discard();
    this.#listener.onDropped(detail);
  }

  /** Discards the admission without notifying the gatekeeper or the call. */
  discard(): void {
    const { admissions, components } = this.#owner;
    admissions.delete(this);
    if (this.#reportTimer !== null) components.clock.cancel(this.#reportTimer);
    this.#state = 'over';
    this.#admittedBinding = null;
    this.#reportTimer = null;
  }

  info(): PerCallInfo {
    const { callReference, conferenceId, callId, direction } = this.#init;
    return {
      callReferenceValue: callReference,
      conferenceID: conferenceId,
      originator: direction === 'out',
      h245: {},
      callSignalling: { recvAddress: toTransport(this.#owner.terminal.address) },
      callType: POINT_TO_POINT,
      bandWidth: bandwidthUnits(this.#bitsPerSecond),
      callModel: this.#isRouted ? { gatekeeperRouted: null } : { direct: null },
      callIdentifier: { guid: callId },
      substituteConfIDs: [],
    };
  }

  #identifiers({ endpointId, gatekeeperId }: RasBinding) {
    return {
      endpointIdentifier: endpointId,
      gatekeeperIdentifier: gatekeeperId,
      conferenceID: this.#init.conferenceId,
      callReferenceValue: this.#init.callReference,
      callIdentifier: { guid: this.#init.callId },
    };
  }

  #onResponse(binding: RasBinding, outcome: RasOutcome<'ARQ'>): void {
    if (outcome.ok) this.#admittedBinding = binding;
    // A grant that arrives after the call was abandoned is released, or the gatekeeper would keep the bandwidth reserved.
    if (this.#state === 'over') return this.disengage();
    if (!outcome.ok) return this.#onFailure(binding, outcome.failure);
    const { confirm } = outcome;
    const rewrittenAliases = fromAliases(confirm.destinationInfo);
    this.#grant(binding, {
      address: fromTransport(confirm.destCallSignalAddress),
      peerAliases: this.#init.direction === 'out' && rewrittenAliases.length > 0 ? rewrittenAliases : this.#init.peerAliases,
      units: confirm.bandWidth,
      isRouted: confirm.callModel.gatekeeperRouted !== undefined,
      reportEveryS: confirm.irrFrequency,
      tokens: (confirm.tokens?.length ?? 0) <= TOKENS_BYTES_MAX ? confirm.tokens : undefined,
    });
  }

  #onFailure(binding: RasBinding, failure: RasFailure): void {
    const isRegistrationLost = failure.reason === 'callerNotRegistered' || failure.reason === 'invalidEndpointIdentifier';
    if (!isRegistrationLost || this.#isSecondAttempt) return this.#reject(failure);
    this.#isSecondAttempt = true;
    this.#state = 'waiting';
    this.#owner.onBindingLost(binding, failure);
    this.#owner.submit(this);
  }

  #grant({ endpointId }: RasBinding, grant: AdmissionGrant): void {
    const { channel, terminal } = this.#owner;
    const address = this.#init.direction === 'in' ? terminal.address : channel.checkAddress(grant.address);
    if ('cause' in address) return this.#reject(address);
    if (grant.units === 0 && this.#bitsPerSecond > 0) return this.#reject(targetFailure('rejected', 'the gatekeeper granted no bandwidth'));
    this.#state = 'admitted';
    this.#isRouted = grant.isRouted;
    this.#bitsPerSecond = Math.min(this.#bitsPerSecond, bitsEachWay(grant.units));
    if (grant.reportEveryS !== undefined) this.#reportEvery(grant.reportEveryS * 1000);
    this.#listener.onAdmitted({
      address,
      peerAliases: grant.peerAliases,
      bitsPerSecond: this.#bitsPerSecond,
      endpointId: grant.isRouted ? endpointId : null,
      tokens: grant.tokens,
    });
  }

  #reject({ side, cause, detail }: RasFailure): void {
    this.disengage();
    this.#listener.onRejected({ side, cause, detail });
  }

  #reportEvery(intervalMs: number): void {
    const { clock } = this.#owner.components;
    this.#reportTimer = clock.at(clock.nowMs() + intervalMs, () => {
      this.#owner.report(this.info());
      this.#reportEvery(intervalMs);
    });
  }

  #defer(step: () => void): void {
    const { clock } = this.#owner.components;
    clock.at(clock.nowMs(), () => {
      if (this.#state !== 'over') step();
    });
  }
}

/** Returns null if the call needs an ARQ. */
function preGrantedAdmission(
  { preGranted, signalAddress }: RasBinding,
  { direction, peerAddress, peerAliases }: AdmissionInit,
): AdmissionGrant | null {
  const isOut = direction === 'out';
  if (preGranted === undefined || !(isOut ? preGranted.makeCall : preGranted.answerCall)) return null;
  const isRouted = isOut ? preGranted.useGKCallSignalAddressToMakeCall : preGranted.useGKCallSignalAddressToAnswer;
  const address = isRouted ? signalAddress : peerAddress;
  if (isOut && address === null) return null;
  if (!isOut && isRouted && peerAddress?.host !== signalAddress?.host) return null;
  const units = preGranted.totalBandwidthRestriction ?? Infinity;
  return { address, peerAliases, units, isRouted, reportEveryS: preGranted.irrFrequencyInCall };
}
