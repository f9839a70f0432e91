// Maintains one terminal's registration with a gatekeeper (H.323, 7.2): unicast discovery, a full RRQ, lightweight RRQs
// before expiry, and another full RRQ if the gatekeeper loses the registration. It also responds to the gatekeeper's
// requests. The caller decides when to retry after a failure. Alternate gatekeepers are not followed.

import type { TimerEntry } from '../../../base/clock.ts';
import { networkCause } from '../../../base/network-cause.ts';
import type { RegistrationBinding } from '../../calls/types.ts';
import type { Failover } from '../../dns/failover.ts';
import { fromTransport } from '../addresses.ts';
import { H235Signer } from '../codec/h235-auth.ts';
import type { PerCallInfo, RasBody, RasMessage } from '../codec/ras.ts';
import { bitsEachWay, reasonName } from '../codec/ras-messages.ts';
import { targetFailure } from '../failure.ts';
import type { H323Address, H323RegisterInit } from '../types.ts';
import { type AdmissionOwner, CallAdmission, type RasBinding, type RasCallId } from './admission.ts';
import { type ConfirmOf, RasChannel, type RasChannelListener, type RasRequestName } from './channel.ts';
import { isTransientRasFailure, type RasFailure } from './failure.ts';
import { discoveryRequest, infoReport, type RasIdentity, registrationRequest, unregistrationRequest } from './requests.ts';
import type { AdmissionInit, AdmissionListener, RasComponents, RasTerminal } from './types.ts';

/** Fractions of the time to live. The jitter keeps terminals that registered together from renewing in lockstep. */
const RENEW_FRACTION_MIN = 0.7;
const RENEW_FRACTION_JITTER = 0.1;
/** Maximum number of calls in one IRR. More would not fit in a packet. */
const REPORTED_CALLS_MAX = 16;
/** A gatekeeper that ends a registration sooner than this would end the next one too, so there is no immediate re-registration. */
const REGISTERED_MS_MIN = 1_000;
/** A leaving terminal cannot wait for all retransmissions. Requests older than this at close count as unanswered. */
const TEARDOWN_MS_MAX = 1_000;
const NOT_REGISTERED = targetFailure('unavailable', 'not registered with the gatekeeper');

export class RasClient implements RegistrationBinding, AdmissionOwner, RasChannelListener {
  readonly components: RasComponents;
  readonly terminal: RasTerminal;
  /** Null without a password. It also signs Q.931 messages. */
  readonly signer: H235Signer | null;
  readonly channel: RasChannel;
  readonly admissions = new Set<CallAdmission>();
  readonly #init: H323RegisterInit;
  #state: ReturnType<RegistrationBinding['state']> = 'registering';
  #binding: RasBinding | null = null;
  #gatekeeperId: string | undefined;
  #failover: Failover | undefined;
  #isDiscovering: boolean;
  #wasRegistered = false;
  /** Scheduled time of the current attempt. */
  #dueMs: number;
  /** Scheduled time of the last full registration. */
  #startedMs = 0;
  /** Incremented whenever an attempt is abandoned. It guards the one step that cannot be canceled, opening the socket. */
  #attempt = 0;
  /** Sequence number of the pending GRQ, RRQ or URQ, or 0. */
  #requestNumber = 0;
  #timer: TimerEntry | null = null;

  constructor(components: RasComponents, terminal: RasTerminal, init: H323RegisterInit) {
    const { auth } = init;
    this.components = components;
    this.terminal = terminal;
    this.signer = auth === null ? null : new H235Signer({ password: auth.password, senderId: auth.user, wallMs: components.wallMs });
    this.channel = new RasChannel(components, this.signer, this);
    this.#init = init;
    this.#isDiscovering = init.isDiscovering;
    this.#dueMs = init.dueMs;
    this.#start(init.dueMs);
  }

  state(): ReturnType<RegistrationBinding['state']> {
    return this.#state;
  }

  refresh(): void {
    const nowMs = this.components.clock.nowMs();
    if (this.#state === 'failed') this.#start(nowMs);
    else if (this.#state === 'registered' && this.#requestNumber === 0) this.#renew(nowMs);
  }

  unregister(): void {
    if (this.#isLeaving) return;
    // An unanswered RRQ may have reached the gatekeeper.
    const mayBeRegistered = this.#state !== 'failed' && this.channel.port !== 0;
    const { clock } = this.components;
    // The last call's DRQ may still be pending.
    const onResponse = (): void => this.channel.whenIdle(() => this.#onUnregistered());
    this.#enter('unregistering');
    if (mayBeRegistered) this.#requestNumber = this.channel.request('URQ', unregistrationRequest(this.#identity()), onResponse);
    else this.#timer = clock.at(clock.nowMs(), () => this.#onUnregistered());
    this.#submitWaiting();
  }

  /** Requests admission. It waits for a pending registration, and is refused if there is no registration. */
  admit(init: AdmissionInit, listener: AdmissionListener): CallAdmission {
    const admission = new CallAdmission(this, init, listener);
    this.admissions.add(admission);
    this.submit(admission);
    return admission;
  }

  /** Silently discards all admissions and registers again. */
  cut(): void {
    for (const admission of this.admissions) admission.discard();
    if (this.#isLeaving) return;
    this.channel.abandonAll();
    this.#start(this.components.clock.nowMs());
  }

  /** Reports overdue teardown requests. After that, nothing is sent or emitted. */
  close(): void {
    const overdue = this.#state === 'unregistering' ? this.channel.requestsOlderThan(TEARDOWN_MS_MAX) : [];
    this.#enter('unregistered');
    for (const admission of this.admissions) admission.discard();
    this.channel.close();
    for (const request of overdue) this.onResponse(request, null);
  }

  submit(admission: CallAdmission, failure = NOT_REGISTERED): void {
    if (this.#state === 'registered' && this.#binding !== null) admission.request(this.#binding);
    else if (this.#state !== 'registering') admission.rejectSoon(failure);
  }

  onBindingLost(binding: RasBinding, { side, detail }: RasFailure, dueMs = this.components.clock.nowMs()): void {
    if (binding !== this.#binding || this.#state !== 'registered') return;
    this.components.onCount('registration-lost', 1);
    this.#start(dueMs);
    this.#init.onEvent({ kind: 'lost', side, cause: 'lost', detail, sinceMs: dueMs });
  }

  report(call: PerCallInfo): void {
    if (this.#binding === null) return;
    const report = infoReport(this.#identity(), this.#binding.endpointId, [call]);
    this.channel.send({ infoRequestResponse: { ...report, requestSeqNum: this.channel.nextSequenceNumber(), unsolicited: true } });
  }

  onResponse(request: RasRequestName, responseMs: number | null, failure?: RasFailure): void {
    if (request !== 'RRQ') this.#init.onEvent({ kind: 'response', request, responseMs, ...(failure && { failure }) });
  }

  onRequest(message: RasMessage): boolean {
    if (message.infoRequest !== undefined) this.#onInfoRequest(message.infoRequest);
    else if (message.bandwidthRequest !== undefined) this.#onBandwidthRequest(message.bandwidthRequest);
    else if (message.disengageRequest !== undefined) this.#onDisengageRequest(message.disengageRequest);
    else if (message.unregistrationRequest !== undefined) this.#onUnregistrationRequest(message.unregistrationRequest);
    else return false;
    return true;
  }

  get #isLeaving(): boolean {
    return this.#state === 'unregistering' || this.#state === 'unregistered';
  }

  #identity(): RasIdentity {
    const { terminal, components, channel } = this;
    const endpointId = this.#binding?.endpointId;
    return { terminal, product: components.product, rasPort: channel.port, gatekeeperId: this.#gatekeeperId, endpointId };
  }

  /** Enters a state and abandons the previous state's request and timer. */
  #enter(state: ReturnType<RegistrationBinding['state']>): void {
    this.channel.abandon(this.#requestNumber);
    if (this.#timer !== null) this.components.clock.cancel(this.#timer);
    this.#state = state;
    this.#attempt += 1;
    this.#requestNumber = 0;
    this.#timer = null;
  }

  #setIdentity(gatekeeperId: string | undefined, binding: RasBinding | null): void {
    this.#gatekeeperId = gatekeeperId;
    this.#binding = binding;
    if (this.signer === null || this.#init.auth === null) return;
    this.signer.receiverId = gatekeeperId;
    this.signer.senderId = binding?.endpointId ?? this.#init.auth.user;
  }

  get #gatekeeper(): H323Address {
    const { host, port } = this.#init.gatekeeper;
    return { host: this.#failover?.address ?? host, port };
  }

  #start(dueMs: number, failover = this.#init.nextFailover?.(this.#failover?.address)): void {
    this.#failover = failover;
    this.#enter('registering');
    this.#setIdentity(this.#init.gatekeeperId ?? undefined, null);
    this.#dueMs = dueMs;
    this.#startedMs = dueMs;
    const attempt = this.#attempt;
    const onOpened = (failure: RasFailure | null): void => {
      if (attempt !== this.#attempt) return;
      if (failure !== null) this.#fail(failure);
      else if (this.#isDiscovering) this.#discover();
      else this.#register();
    };
    this.channel.open().then(
      () => onOpened(this.channel.setGatekeeper(this.#gatekeeper)),
      (error: Error) =>
        onOpened({ side: 'generator', cause: networkCause(error).cause, detail: `cannot open a RAS socket: ${error.message}` }),
    );
  }

  #discover(): void {
    this.#isDiscovering = true;
    this.#requestNumber = this.channel.request('GRQ', discoveryRequest(this.#identity(), this.signer !== null), (outcome) => {
      if (!outcome.ok) return this.#fail(outcome.failure);
      const { rasAddress, gatekeeperIdentifier } = outcome.confirm;
      const failure = this.channel.setGatekeeper(fromTransport(rasAddress) ?? this.#gatekeeper);
      if (failure !== null) return this.#fail(failure);
      this.#setIdentity(gatekeeperIdentifier ?? this.#gatekeeperId, null);
      this.#register();
    });
  }

  #renew(dueMs: number): void {
    this.#enter('registered');
    this.#dueMs = dueMs;
    this.#register();
  }

  #register(): void {
    const request = registrationRequest(this.#identity(), this.#init.timeToLiveS, this.#isDiscovering);
    this.#requestNumber = this.channel.request('RRQ', request, (outcome) => {
      if (outcome.ok) return this.#onRegistered(outcome.confirm, outcome.atMs);
      const { reason } = outcome.failure;
      // Gatekeepers report a lost registration with many different reasons. Only resourceUnavailable means that the
      // registration still exists.
      if (reason !== undefined && reason !== 'resourceUnavailable' && this.#binding !== null)
        this.onBindingLost(this.#binding, outcome.failure, this.#dueMs);
      else if (reason === 'discoveryRequired' && !this.#isDiscovering) this.#discover();
      else this.#fail(outcome.failure);
    });
  }

  #onRegistered(confirm: ConfirmOf<'RRQ'>, atMs: number): void {
    if (this.#state === 'registering') this.#failover?.succeed();
    const { clock, random } = this.components;
    this.#enter('registered');
    this.#wasRegistered = true;
    // The confirmation of a lightweight RRQ need not repeat the parameters.
    if (this.#binding?.endpointId !== confirm.endpointIdentifier) {
      const gatekeeperId = confirm.gatekeeperIdentifier ?? this.#gatekeeperId;
      const signalAddress = fromTransport(confirm.callSignalAddress[0]);
      this.#setIdentity(gatekeeperId, {
        endpointId: confirm.endpointIdentifier,
        gatekeeperId,
        signalAddress,
        preGranted: confirm.preGrantedARQ,
        timeToLiveS: confirm.timeToLive,
      });
    }
    const timeToLiveMs = Math.min(confirm.timeToLive ?? this.#binding?.timeToLiveS ?? Infinity, this.#init.timeToLiveS) * 1000;
    const renewAtMs = atMs + timeToLiveMs * (RENEW_FRACTION_MIN + random() * RENEW_FRACTION_JITTER);
    this.#timer = clock.at(renewAtMs, () => this.#renew(renewAtMs));
    this.#submitWaiting();
    this.#init.onEvent({ kind: 'registered', atMs, responseMs: Math.max(0, atMs - this.#dueMs) });
  }

  #onUnregistered(): void {
    this.#enter('unregistered');
    this.#binding = null;
    this.#init.onEvent({ kind: 'unregistered' });
  }

  #fail(failure: RasFailure): void {
    const isSilent = this.#state === 'registering' && failure.cause === 'timeout';
    if (isSilent && this.#failover?.advance('silent')) return this.#start(this.#dueMs, this.#failover);
    const { reason: _, ...reported } = failure;
    const atMs = this.components.clock.nowMs();
    this.#enter('failed');
    this.#binding = null;
    this.#submitWaiting(failure);
    // Aliases and a password that worked before are not the cause, so a retry may succeed.
    const isTransient = this.#wasRegistered || isTransientRasFailure(failure);
    this.#init.onEvent({ kind: 'failed', ...reported, isTransient, atMs, responseMs: atMs - this.#dueMs });
  }

  #submitWaiting(failure?: RasFailure): void {
    for (const admission of this.admissions) if (admission.isWaiting) this.submit(admission, failure);
  }

  /** Returns the admitted calls that match `callId`, or all of them if it is omitted. */
  #admittedCalls(callId?: RasCallId): CallAdmission[] {
    return [...this.admissions].filter((call) => call.isAdmitted && (callId === undefined || call.matches(callId)));
  }

  #onInfoRequest(request: RasBody<'infoRequest'>): void {
    if (this.#binding === null) return;
    const replyAddress = fromTransport(request.replyAddress);
    const to = replyAddress === null ? undefined : this.channel.checkAddress(replyAddress);
    if (to !== undefined && 'cause' in to) return this.components.onCount(to.cause, 1);
    const isForAll = request.callReferenceValue === 0;
    const calls = this.#admittedCalls(isForAll ? undefined : request);
    const infos = calls.slice(0, REPORTED_CALLS_MAX).map((call) => call.info());
    const completeness = infos.length < calls.length ? { incomplete: null } : { complete: null };
    const irrStatus = isForAll || calls.length > 0 ? completeness : { invalidCall: null };
    const report = infoReport(this.#identity(), this.#binding.endpointId, infos);
    this.channel.send({ infoRequestResponse: { ...report, requestSeqNum: request.requestSeqNum, irrStatus, unsolicited: false } }, to);
  }

  #onBandwidthRequest(request: RasBody<'bandwidthRequest'>): void {
    const { requestSeqNum, bandWidth } = request;
    const [call] = this.#admittedCalls(request);
    if (call === undefined) {
      return this.channel.send({ bandwidthReject: { requestSeqNum, rejectReason: { invalidConferenceID: null }, allowedBandWidth: 0 } });
    }
    this.channel.send({ bandwidthConfirm: { requestSeqNum, bandWidth } });
    call.applyBandwidth(bitsEachWay(bandWidth));
  }

  /** Confirms even if the call is gone, because the first confirmation may have been lost. */
  #onDisengageRequest(request: RasBody<'disengageRequest'>): void {
    this.channel.send({ disengageConfirm: { requestSeqNum: request.requestSeqNum } });
    this.#admittedCalls(request)[0]?.drop('the gatekeeper ended the call (DRQ)');
  }

  #onUnregistrationRequest({ requestSeqNum, endpointIdentifier, reason }: RasBody<'unregistrationRequest'>): void {
    this.channel.send({ unregistrationConfirm: { requestSeqNum } });
    const isForEarlierRegistration = endpointIdentifier !== undefined && endpointIdentifier !== this.#binding?.endpointId;
    if (this.#state !== 'registered' || this.#binding === null || isForEarlierRegistration) return;
    const detail = `the gatekeeper ended the registration: ${reason === undefined ? 'no reason given' : reasonName(reason)}`;
    const nowMs = this.components.clock.nowMs();
    const isReregistrationRequired = reason?.reregistrationRequired === null;
    this.#dueMs = nowMs;
    const failure = targetFailure('unavailable', detail);
    if (isReregistrationRequired && nowMs - this.#startedMs >= REGISTERED_MS_MIN) this.onBindingLost(this.#binding, failure);
    else this.#fail(failure);
    for (const call of this.admissions) if (call.isAdmitted) call.drop(detail);
  }
}
