// Handles the gatekeeper's RAS requests (H.225.0, 7.8 to 7.15) and updates its zone. Requests are idempotent, so
// responses are not cached. Calls go only to registered terminals and to the bridge, and a terminal can register only
// its own host, so the gatekeeper cannot be made to connect to a third party.

import { fromAliases, fromTransport, hexOf, toAliases, toTransport } from '../../../protocols/h323/addresses.ts';
import { H225_PROTOCOL } from '../../../protocols/h323/codec/h225-common.ts';
import { HMAC_SHA1_96 } from '../../../protocols/h323/codec/h235-auth.ts';
import type { RasBody, RasMessage } from '../../../protocols/h323/codec/ras.ts';
import { bandwidthUnits } from '../../../protocols/h323/codec/ras-messages.ts';
import type { H323Address } from '../../../protocols/h323/types.ts';
import type { NetAddress } from '../../../protocols/media/udp/udp.ts';
import { unmapIpv4 } from '../../calls/local-host.ts';
import type { RasSecurityError } from './password-check.ts';
import type { GatekeeperInit } from './types.ts';
import type { GatekeeperZone, ZoneMember } from './zone.ts';

export const GATEKEEPER_ID = 'quilt-target';

const COMMON_FIELDS = { protocolIdentifier: H225_PROTOCOL, gatekeeperIdentifier: GATEKEEPER_ID };
const TIME_TO_LIVE_S_MAX = 600;
const ALIASES_MAX = 16;
const REPORT_INTERVAL_S = 120;
/** Tolerates the loss of two consecutive reports. */
const CALL_TTL_MS = 3.5 * REPORT_INTERVAL_S * 1000;
/** A call may get less bandwidth than requested, as long as G.711 fits. */
const UNITS_MIN = bandwidthUnits(64_000);
const PARTIES_MAX = 2;
const NO_UUIES = {
  setup: false,
  callProceeding: false,
  connect: false,
  alerting: false,
  information: false,
  releaseComplete: false,
  facility: false,
  progress: false,
  empty: false,
  status: false,
  statusInquiry: false,
  setupAcknowledge: false,
  notify: false,
};

export interface GatekeeperContext {
  readonly init: GatekeeperInit;
  readonly zone: GatekeeperZone;
  readonly rasPort: number;
  /** Null for direct call signaling. */
  readonly relayPort: number | null;
}

type CallIdFields = Pick<RasBody<'admissionRequest'>, 'callIdentifier' | 'conferenceID'>;

/** Version 1 has no call identifier. */
export const callIdOf = ({ callIdentifier, conferenceID }: CallIdFields): string => hexOf(callIdentifier?.guid ?? conferenceID);

const localAddress = ({ init }: GatekeeperContext, from: NetAddress, port: number): H323Address => ({
  host: init.localHost(unmapIpv4(from.host)),
  port,
});

/** Returns null for a message that needs no response. */
export function handleRasMessage(context: GatekeeperContext, message: RasMessage, from: NetAddress): RasMessage | null {
  if (message.gatekeeperRequest !== undefined) return discover(context, message.gatekeeperRequest, from);
  if (message.registrationRequest !== undefined) return register(context, message.registrationRequest, from);
  if (message.unregistrationRequest !== undefined) return unregister(context, message.unregistrationRequest, from);
  if (message.admissionRequest !== undefined) return admit(context, message.admissionRequest, from);
  if (message.bandwidthRequest !== undefined) return changeBandwidth(context, message.bandwidthRequest, from);
  if (message.disengageRequest !== undefined) return disengage(context, message.disengageRequest, from);
  if (message.infoRequestResponse !== undefined) onInfoResponse(context, message.infoRequestResponse, from);
  return null;
}

export function denialOf(message: RasMessage, requestSeqNum: number, securityError: RasSecurityError): RasMessage | null {
  // The network may have duplicated the request, and a reject would then race the confirm.
  if (securityError === 'securityReplay') return null;
  const rejectReason = securityError === 'securityDenial' ? { securityDenial: null } : { securityError: { [securityError]: null } };
  const reject = { requestSeqNum, rejectReason };
  if (message.registrationRequest !== undefined) return { registrationReject: { ...COMMON_FIELDS, ...reject } };
  if (message.unregistrationRequest !== undefined) return { unregistrationReject: reject };
  if (message.admissionRequest !== undefined) return { admissionReject: reject };
  if (message.bandwidthRequest !== undefined) return { bandwidthReject: { ...reject, allowedBandWidth: 0 } };
  return message.disengageRequest === undefined ? null : { disengageReject: reject };
}

function discover(context: GatekeeperContext, request: RasBody<'gatekeeperRequest'>, from: NetAddress): RasMessage {
  const { requestSeqNum, gatekeeperIdentifier = GATEKEEPER_ID } = request;
  const common = { ...COMMON_FIELDS, requestSeqNum };
  if (gatekeeperIdentifier !== GATEKEEPER_ID) return { gatekeeperReject: { ...common, rejectReason: { terminalExcluded: null } } };
  const security = context.init.password === null ? {} : { authenticationMode: { pwdHash: null }, algorithmOID: HMAC_SHA1_96 };
  return { gatekeeperConfirm: { ...common, ...security, rasAddress: toTransport(localAddress(context, from, context.rasPort)) } };
}

function register(context: GatekeeperContext, request: RasBody<'registrationRequest'>, from: NetAddress): RasMessage {
  const common = { ...COMMON_FIELDS, requestSeqNum: request.requestSeqNum };
  const result = findOrRegister(context, request, from);
  if (!('id' in result)) return { registrationReject: { ...common, rejectReason: result } };
  const timeToLive = Math.min(request.timeToLive ?? Infinity, TIME_TO_LIVE_S_MAX);
  result.expiresMs = context.init.clock.nowMs() + timeToLive * 1000;
  return {
    registrationConfirm: {
      ...common,
      callSignalAddress: context.relayPort === null ? [] : [toTransport(localAddress(context, from, context.relayPort))],
      terminalAlias: toAliases(result.aliases),
      endpointIdentifier: result.id,
      timeToLive,
      willRespondToIRR: false,
      maintainConnection: false,
    },
  };
}

function findOrRegister(
  context: GatekeeperContext,
  request: RasBody<'registrationRequest'>,
  from: NetAddress,
): ZoneMember | RasBody<'registrationReject'>['rejectReason'] {
  const { zone, init } = context;
  if (request.keepAlive === true) return zone.member(request.endpointIdentifier, from) ?? { fullRegistrationRequired: null };
  if ((request.gatekeeperIdentifier ?? GATEKEEPER_ID) !== GATEKEEPER_ID) return { discoveryRequired: null };
  const signalAddress = request.callSignalAddress.map(fromTransport).find((address) => address?.host === unmapIpv4(from.host));
  if (signalAddress == null) return { invalidCallSignalAddress: null };
  const aliases = fromAliases(request.terminalAlias);
  if (aliases.length > ALIASES_MAX) return { invalidAlias: null };
  // A full registration from the same address means that the terminal has restarted and its calls are gone.
  const previous = zone.memberAt(signalAddress);
  const duplicates = aliases.filter((alias) => (zone.memberNamed(alias) ?? previous) !== previous);
  if (duplicates.length > 0) return { duplicateAlias: toAliases(duplicates) };
  if (previous !== undefined) zone.remove(previous);
  if (zone.counts().registrations >= init.registrationsMax) return { resourceUnavailable: null };
  const member: ZoneMember = {
    id: previous?.id ?? zone.nextId(),
    rasAddress: from,
    signalAddress,
    aliases,
    calls: new Set(),
    expiresMs: 0,
  };
  zone.add(member);
  return member;
}

function unregister({ zone }: GatekeeperContext, request: RasBody<'unregistrationRequest'>, from: NetAddress): RasMessage {
  const { requestSeqNum, endpointIdentifier, callSignalAddress } = request;
  const member = zone.member(endpointIdentifier ?? zone.memberAt(fromTransport(callSignalAddress[0]))?.id, from);
  if (member === undefined) return { unregistrationReject: { requestSeqNum, rejectReason: { notCurrentlyRegistered: null } } };
  zone.remove(member);
  return { unregistrationConfirm: { requestSeqNum } };
}

function admit(context: GatekeeperContext, request: RasBody<'admissionRequest'>, from: NetAddress): RasMessage {
  const { zone, init, relayPort } = context;
  const { requestSeqNum } = request;
  const reject = (rejectReason: RasBody<'admissionReject'>['rejectReason']) => ({ admissionReject: { requestSeqNum, rejectReason } });
  const member = zone.member(request.endpointIdentifier, from);
  if (member === undefined) return reject({ callerNotRegistered: null });
  const destination = request.answerCall ? member.signalAddress : destinationOf(context, request, from);
  if (destination === null) return reject({ calledPartyNotRegistered: null });
  const id = callIdOf(request);
  const existing = zone.call(id);
  if (existing === undefined && zone.counts().calls >= init.callsMax) return reject({ resourceUnavailable: null });
  if (existing?.allocations.size === PARTIES_MAX && !existing.allocations.has(member)) return reject({ invalidPermission: null });
  const bandWidth = Math.min(request.bandWidth, zone.unitsFor(existing));
  if (bandWidth < Math.min(request.bandWidth, UNITS_MIN)) return reject({ requestDenied: null });
  zone.hold(existing ?? { id, destination, allocations: new Map(), expiresMs: init.clock.nowMs() + CALL_TTL_MS }, member, bandWidth);
  return {
    admissionConfirm: {
      requestSeqNum,
      bandWidth,
      callModel: relayPort === null ? { direct: null } : { gatekeeperRouted: null },
      destCallSignalAddress: toTransport(relayPort === null ? destination : localAddress(context, from, relayPort)),
      irrFrequency: REPORT_INTERVAL_S,
      willRespondToIRR: false,
      uuiesRequested: NO_UUIES,
    },
  };
}

function destinationOf(context: GatekeeperContext, request: RasBody<'admissionRequest'>, from: NetAddress): H323Address | null {
  const { zone, init } = context;
  const aliases = fromAliases(request.destinationInfo);
  const dialed = fromTransport(request.destCallSignalAddress);
  const callee = aliases.map((alias) => zone.memberNamed(alias)).find((member) => member !== undefined) ?? zone.memberAt(dialed);
  if (callee !== undefined) return callee.signalAddress;
  const bridge = localAddress(context, from, init.bridgePort);
  return aliases.some(init.isRoom) || (dialed?.host === bridge.host && dialed.port === bridge.port) ? bridge : null;
}

function changeBandwidth({ zone }: GatekeeperContext, request: RasBody<'bandwidthRequest'>, from: NetAddress): RasMessage {
  const { requestSeqNum, bandWidth } = request;
  const reject = (rejectReason: RasBody<'bandwidthReject'>['rejectReason'], allowedBandWidth = 0) => ({
    bandwidthReject: { requestSeqNum, rejectReason, allowedBandWidth },
  });
  const member = zone.member(request.endpointIdentifier, from);
  const call = zone.call(callIdOf(request));
  if (member === undefined) return reject({ notBound: null });
  if (call === undefined || !call.allocations.has(member)) return reject({ invalidConferenceID: null });
  if (bandWidth > zone.unitsFor(call)) return reject({ insufficientResources: null }, zone.unitsFor(call));
  zone.hold(call, member, bandWidth);
  return { bandwidthConfirm: { requestSeqNum, bandWidth } };
}

function disengage({ zone }: GatekeeperContext, request: RasBody<'disengageRequest'>, from: NetAddress): RasMessage {
  const { requestSeqNum } = request;
  const member = zone.member(request.endpointIdentifier, from);
  if (member === undefined) return { disengageReject: { requestSeqNum, rejectReason: { notRegistered: null } } };
  const call = zone.call(callIdOf(request));
  if (call !== undefined) zone.release(call, member);
  return { disengageConfirm: { requestSeqNum } };
}

function onInfoResponse({ zone, init }: GatekeeperContext, report: RasBody<'infoRequestResponse'>, from: NetAddress): void {
  const member = zone.member(report.endpointIdentifier, from);
  for (const info of report.perCallInfo ?? []) {
    const call = zone.call(callIdOf(info));
    if (call !== undefined && member?.calls.has(call)) call.expiresMs = init.clock.nowMs() + CALL_TTL_MS;
  }
}
