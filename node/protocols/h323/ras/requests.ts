// Builds the messages in which a terminal describes itself to its gatekeeper: GRQ, RRQ, URQ and IRR (H.225.0, 7.8 to
// 7.10, 7.15). They are rarely sent, so they are built on demand instead of being kept in memory.

import { endpointTypeOf, toAliases, toTransport, vendorOf } from '../addresses.ts';
import { H225_PROTOCOL } from '../codec/h225-common.ts';
import { HMAC_SHA1_96 } from '../codec/h235-auth.ts';
import type { PerCallInfo, RasBody } from '../codec/ras.ts';
import type { RequestOf } from './channel.ts';
import type { RasTerminal } from './types.ts';

export interface RasIdentity {
  readonly terminal: RasTerminal;
  readonly product: string;
  readonly rasPort: number;
  readonly gatekeeperId: string | undefined;
  /** Set only while registered. */
  readonly endpointId: string | undefined;
}

const TIME_TO_LIVE_S_MAX = 0xffff_ffff;

const rasAddressOf = ({ terminal, rasPort }: RasIdentity) => toTransport({ host: terminal.address.host, port: rasPort });
const aliasesOf = ({ terminal }: RasIdentity) => (terminal.aliases.length > 0 ? toAliases(terminal.aliases) : undefined);

export function discoveryRequest(identity: RasIdentity, hasPassword: boolean): RequestOf<'GRQ'> {
  return {
    protocolIdentifier: H225_PROTOCOL,
    rasAddress: rasAddressOf(identity),
    endpointType: endpointTypeOf(identity.terminal.role, identity.product),
    gatekeeperIdentifier: identity.gatekeeperId,
    endpointAlias: aliasesOf(identity),
    authenticationCapability: hasPassword ? [{ pwdHash: null }] : undefined,
    algorithmOIDs: hasPassword ? [HMAC_SHA1_96] : undefined,
    supportsAssignedGK: false,
  };
}

/**
 * Builds an RRQ, which is lightweight if the terminal is registered. Both kinds carry the addresses, because GNU
 * Gatekeeper compares them with its records.
 */
export function registrationRequest(identity: RasIdentity, timeToLiveS: number, isDiscovered: boolean): RequestOf<'RRQ'> {
  const keepAlive = identity.endpointId !== undefined;
  return {
    protocolIdentifier: H225_PROTOCOL,
    discoveryComplete: isDiscovered,
    callSignalAddress: [toTransport(identity.terminal.address)],
    rasAddress: [rasAddressOf(identity)],
    terminalType: endpointTypeOf(identity.terminal.role, identity.product),
    terminalAlias: keepAlive ? undefined : aliasesOf(identity),
    gatekeeperIdentifier: identity.gatekeeperId,
    endpointVendor: vendorOf(identity.product),
    timeToLive: Math.min(TIME_TO_LIVE_S_MAX, Math.max(1, Math.ceil(timeToLiveS))),
    keepAlive,
    endpointIdentifier: identity.endpointId,
    willSupplyUUIEs: false,
    maintainConnection: false,
    supportsAssignedGK: false,
  };
}

export function unregistrationRequest(identity: RasIdentity): RequestOf<'URQ'> {
  return {
    callSignalAddress: [toTransport(identity.terminal.address)],
    endpointIdentifier: identity.endpointId,
    gatekeeperIdentifier: identity.gatekeeperId,
  };
}

type Report = Omit<RasBody<'infoRequestResponse'>, 'requestSeqNum'>;

export function infoReport(identity: RasIdentity, endpointIdentifier: string, calls: readonly PerCallInfo[]): Report {
  return {
    endpointType: endpointTypeOf(identity.terminal.role, identity.product),
    endpointIdentifier,
    rasAddress: rasAddressOf(identity),
    callSignalAddress: [toTransport(identity.terminal.address)],
    endpointAlias: aliasesOf(identity),
    perCallInfo: calls.length > 0 ? calls : undefined,
    needResponse: false,
  };
}
