// A flat representation of call signaling messages, and their decoder. H.225.0 spreads the same data over Q.931
// elements and thirteen body types; here each field has one name. The Q.931 type identifies a message even if its
// user-user element cannot be decoded, so such a ReleaseComplete still releases the call.

import { fromAliases, fromTransport, parseAlias } from './addresses.ts';
import { type Facility, type H323MessageBody, H323UserInformation, type Setup } from './codec/h225.ts';
import { choiceName, decodePer } from './codec/per/codec.ts';
import { decodeQ931, Q931_TYPE, type Q931Message } from './codec/q931.ts';
import type { PartyNumber } from './codec/q931-elements.ts';
import type { H323Destination } from './core.ts';
import type { Grant } from './ras/types.ts';
import type { H323Address, H323Alias } from './types.ts';

/** The unit of a bearer capability's rate. */
export const CHANNEL_BITS_PER_SECOND = 64_000;
/** T.35 vendor code. */
const CISCO = { country: 181, manufacturer: 18 };

interface SignalFields {
  fastStart?: readonly Uint8Array[];
  isFastRefused?: boolean;
  /** Absent if the message does not decide it. */
  isTunnelling?: boolean;
  h245?: readonly Uint8Array[];
  parallelH245?: readonly Uint8Array[];
  h245Address?: H323Address | null;
  /** The Facility or ReleaseComplete reason, by its ASN.1 name. */
  reason?: string;
  /** Q.850. */
  cause?: number;
  callState?: number;
}

/** An outgoing message. */
export type OutgoingSignal = SignalFields &
  (
    | { readonly kind: 'setup'; readonly invitation: OutgoingSetup }
    | { readonly kind: 'callProceeding' | 'alerting' | 'connect' | 'facility' | 'status' | 'releaseComplete' }
  );

/** Parameters of an outgoing Setup. */
export interface OutgoingSetup extends Pick<Grant, 'bitsPerSecond' | 'endpointId' | 'tokens'> {
  readonly to: H323Destination;
  readonly isJoining: boolean;
  readonly hasVideo: boolean;
}

export interface IncomingSignal extends SignalFields {
  readonly kind: keyof typeof Q931_TYPE | 'unknown';
  readonly callReference: number;
  readonly keypad?: string;
  isFromCisco?: boolean;
  arrival?: IncomingSetup;
  forward?: CallForward;
  /** Why the user-user element could not be decoded. */
  fault?: string;
}

/** Parameters of an incoming Setup. */
export interface IncomingSetup {
  readonly from: H323Destination;
  readonly to: readonly H323Alias[];
  readonly callId: Uint8Array;
  readonly conferenceId: Uint8Array;
  readonly bitsPerSecond: number;
}

/** The destination to which a Facility forwards the caller. */
export interface CallForward extends H323Destination {
  /** The conference to join at the destination. */
  readonly conferenceId: Uint8Array | undefined;
}

const kindByType = new Map<number, IncomingSignal['kind']>(
  Object.entries(Q931_TYPE).map(([kind, type]) => [type, kind as IncomingSignal['kind']]),
);

/** Decodes a message, or returns the reason it is not valid Q.931. The result does not reference `payload`. */
export function readSignal(payload: Uint8Array): IncomingSignal | string {
  const message = decodeQ931(payload);
  if (!message.ok) return message.failure.detail;
  const { type, callReference, cause, callState, keypad, userUser } = message.value;
  const kind = kindByType.get(type) ?? 'unknown';
  const signal: IncomingSignal = { kind, callReference, cause: cause?.value, callState, keypad };
  if (userUser === undefined) return kind === 'connect' ? { ...signal, fault: 'no user-user element' } : signal;
  const information = decodePer(H323UserInformation, userUser);
  if (!information.ok) return { ...signal, fault: information.failure.detail };
  const pdu = information.value.h323UuPdu;
  signal.h245 = pdu.h245Control;
  readBody(pdu.h323MessageBody, message.value, signal);
  // A gatekeeper that responds before the callee cannot know whether the callee will tunnel, and does not always mark
  // its response as provisional (H.323, 8.2.1).
  const isFromPeer = kind === 'setup' || kind === 'alerting' || kind === 'progress' || signal.h245Address !== null;
  if (kind === 'connect' || (isFromPeer && pdu.provisionalRespToH245Tunnelling === undefined))
    signal.isTunnelling = pdu.h245Tunnelling === true;
  return signal;
}

function readBody(body: H323MessageBody, message: Q931Message, signal: IncomingSignal): void {
  const { setup, facility } = body;
  const progress = body.callProceeding ?? body.alerting ?? body.connect ?? body.progress;
  const response = progress ?? facility;
  const vendor = (setup?.sourceInfo ?? progress?.destinationInfo)?.vendor?.vendor;
  const reason: object | undefined = (facility ?? body.releaseComplete)?.reason;
  signal.fastStart = (setup ?? response ?? body.information)?.fastStart;
  signal.isFastRefused = (response ?? body.information)?.fastConnectRefused !== undefined;
  signal.h245Address = fromTransport((setup ?? response)?.h245Address);
  signal.isFromCisco = vendor?.t35CountryCode === CISCO.country && vendor.manufacturerCode === CISCO.manufacturer;
  signal.parallelH245 = setup?.parallelH245Control;
  signal.reason = reason && choiceName(reason);
  if (setup !== undefined && signal.kind === 'setup') signal.arrival = incomingSetupOf(setup, message);
  if (facility !== undefined) signal.forward = callForwardOf(facility);
}

function incomingSetupOf(setup: Setup, { bearerCapability, callingNumber, calledNumber }: Q931Message): IncomingSetup {
  return {
    from: { aliases: withNumber(fromAliases(setup.sourceAddress), callingNumber), address: fromTransport(setup.sourceCallSignalAddress) },
    to: withNumber(fromAliases(setup.destinationAddress), calledNumber),
    // Version 1 identifies a call by its conference ID.
    callId: setup.callIdentifier?.guid ?? setup.conferenceID,
    conferenceId: setup.conferenceID,
    bitsPerSecond: (bearerCapability?.channelCount || 1) * CHANNEL_BITS_PER_SECOND,
  };
}

/** Gateways put numbers only in the Q.931 elements. */
function withNumber(aliases: H323Alias[], number: PartyNumber | undefined): H323Alias[] {
  const alias = number === undefined || aliases.some(({ text }) => text === number.digits) ? null : parseAlias(number.digits);
  return alias === null ? aliases : [...aliases, alias];
}

function callForwardOf({ reason, alternativeAddress, alternativeAliasAddress, conferenceID }: Facility): CallForward | undefined {
  const isRoutedToMc = reason.routeCallToMC !== undefined;
  if (!isRoutedToMc && reason.callForwarded === undefined && reason.routeCallToGatekeeper === undefined) return undefined;
  return {
    aliases: fromAliases(alternativeAliasAddress),
    address: fromTransport(alternativeAddress),
    conferenceId: isRoutedToMc ? conferenceID : undefined,
  };
}
