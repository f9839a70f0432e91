// Encodes outgoing call signaling messages (H.225.0, 7.3), signed if the terminal has a password. Every call has a
// dedicated connection, and its messages declare that.

import { isWildcard, toAliases, toTransport } from './addresses.ts';
import { type H323MessageBody, H323UserInformation, type Setup } from './codec/h225.ts';
import { H225_PROTOCOL } from './codec/h225-common.ts';
import { encodePer } from './codec/per/codec.ts';
import { encodeQ931, Q931_TYPE, type Q931Message } from './codec/q931.ts';
import { LAYER_1, type PartyNumber, TRANSFER } from './codec/q931-elements.ts';
import type { TerminalContext } from './core.ts';
import { CHANNEL_BITS_PER_SECOND, type OutgoingSignal } from './signal.ts';
import type { CallIdentity, H323Address, H323Alias } from './types.ts';

export type SignalSender = Pick<TerminalContext, 'init' | 'endpointType' | 'address' | 'ras'>;

const EMPTY_BYTES = new Uint8Array(0);

const transportOf = (address: H323Address | null | undefined) =>
  address == null || isWildcard(address.host) ? undefined : toTransport(address);
const aliasesOf = (aliases: readonly H323Alias[]) => (aliases.length === 0 ? undefined : toAliases(aliases));

function numberOf(aliases: readonly H323Alias[]): PartyNumber | undefined {
  const alias = aliases.find(({ kind }) => kind === 'digits');
  return alias && { digits: alias.text };
}

/** Encodes a message without the TPKT header. */
export function writeSignal(signal: OutgoingSignal, identity: CallIdentity, sender: SignalSender): Uint8Array {
  const { kind, cause } = signal;
  const h323UuPdu = { h323MessageBody: bodyOf(signal, identity, sender), h245Tunnelling: signal.isTunnelling, h245Control: signal.h245 };
  const message: Q931Message = {
    type: Q931_TYPE[kind],
    callReference: identity.callReference,
    isFromCallee: identity.direction === 'in',
    cause: cause === undefined ? undefined : { value: cause, location: 0 },
    callState: signal.callState,
    facility: kind === 'facility' ? EMPTY_BYTES : undefined,
    display: kind === 'setup' || kind === 'connect' ? sender.init.displayName || undefined : undefined,
    userUser: encodePer(H323UserInformation, { h323UuPdu }),
  };
  if (signal.kind === 'setup') {
    const { bitsPerSecond, hasVideo, to } = signal.invitation;
    // A gateway treats any bearer other than speech as a data call, which phones do not answer.
    const transfer = hasVideo ? TRANSFER.unrestrictedDigital : TRANSFER.speech;
    const channelCount = hasVideo ? Math.max(1, Math.ceil(bitsPerSecond / CHANNEL_BITS_PER_SECOND)) : 1;
    message.bearerCapability = { transfer, channelCount, layer1: LAYER_1.h221 };
    message.callingNumber = numberOf(sender.init.aliases);
    message.calledNumber = numberOf(to.aliases);
  }
  const bytes = encodeQ931(message);
  sender.ras?.signer?.sign(bytes);
  return bytes;
}

function bodyOf(signal: OutgoingSignal, identity: CallIdentity, sender: SignalSender): H323MessageBody {
  if (signal.kind === 'setup') return { setup: setupOf(signal, identity, sender) };
  const { kind } = signal;
  const cryptoTokens = sender.ras?.signer?.nextTokens();
  // Peers of every version read H.245 next to an empty body, but an empty body cannot carry a signature.
  if (kind === 'facility' && signal.reason === undefined && cryptoTokens === undefined) return { empty: null };
  const reason = kind === 'facility' ? (signal.reason ?? 'transportedInformation') : signal.reason;
  const isResponse = kind === 'callProceeding' || kind === 'alerting' || kind === 'connect';
  // The encoder takes only the fields that the kind of message has.
  const body = {
    protocolIdentifier: H225_PROTOCOL,
    callIdentifier: { guid: identity.callId },
    cryptoTokens,
    h245Address: transportOf(signal.h245Address),
    reason: reason === undefined ? undefined : { [reason]: null },
    destinationInfo: isResponse ? sender.endpointType : undefined,
    conferenceID: isResponse ? identity.conferenceId : undefined,
    fastStart: signal.fastStart,
    fastConnectRefused: signal.isFastRefused ? null : undefined,
    multipleCalls: false,
    maintainConnection: false,
  };
  return { [kind]: body };
}

function setupOf(signal: Extract<OutgoingSignal, { kind: 'setup' }>, identity: CallIdentity, sender: SignalSender): Setup {
  const { to, isJoining, endpointId, tokens } = signal.invitation;
  return {
    protocolIdentifier: H225_PROTOCOL,
    h245Address: transportOf(signal.h245Address),
    sourceAddress: aliasesOf(sender.init.aliases),
    sourceInfo: sender.endpointType,
    destinationAddress: aliasesOf(to.aliases),
    destCallSignalAddress: transportOf(to.address),
    activeMC: false,
    conferenceID: identity.conferenceId,
    conferenceGoal: isJoining ? { join: null } : { create: null },
    callType: { pointToPoint: null },
    sourceCallSignalAddress: transportOf(sender.address),
    callIdentifier: { guid: identity.callId },
    tokens,
    cryptoTokens: sender.ras?.signer?.nextTokens(),
    fastStart: signal.fastStart,
    mediaWaitForConnect: false,
    canOverlapSend: false,
    endpointIdentifier: endpointId ?? undefined,
    multipleCalls: false,
    maintainConnection: false,
    parallelH245Control: signal.parallelH245,
  };
}
