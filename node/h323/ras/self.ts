// Builds the messages in which a terminal describes itself to its gatekeeper: GRQ, RRQ, URQ and IRR (H.225.0, 7.8 to
// 7.10, 7.15). They are rarely sent, so they are built on demand instead of being kept in memory.

import { H225_PROTOCOL } from '../../wire/h323/h225-common.ts';
import { HMAC_SHA1_96 } from '../../wire/h323/h235-auth.ts';
import type { PerCallInfo, RasBody } from '../../wire/h323/ras.ts';
import { endpointTypeOf, toAliases, toTransport, vendorOf } from '../addresses.ts';
import type { RequestOf } from './link.ts';
import type { RasTerminal } from './types.ts';

export interface Self {
  readonly terminal: RasTerminal;
  readonly product: string;
  readonly rasPort: number;
  readonly gatekeeperId: string | undefined;
  /** Set only while registered. */
  readonly endpointId: string | undefined;
}

const TIME_TO_LIVE_S_MAX = 0xffff_ffff;

const rasAddressOf = ({ terminal, rasPort }: Self) => toTransport({ host: terminal.address.host, port: rasPort });
const aliasesOf = ({ terminal }: Self) => (terminal.aliases.length > 0 ? toAliases(terminal.aliases) : undefined);

export function discoveryRequest(self: Self, hasPassword: boolean): RequestOf<'GRQ'> {
  return {
    protocolIdentifier: H225_PROTOCOL,
    rasAddress: rasAddressOf(self),
    endpointType: endpointTypeOf(self.terminal.role, self.product),
    gatekeeperIdentifier: self.gatekeeperId,
    endpointAlias: aliasesOf(self),
    authenticationCapability: hasPassword ? [{ pwdHash: null }] : undefined,
    algorithmOIDs: hasPassword ? [HMAC_SHA1_96] : undefined,
    supportsAssignedGK: false,
  };
}

/**
 * Builds an RRQ, which is lightweight if the terminal is registered. Both kinds carry the addresses, because GNU
 * Gatekeeper compares them with its records.
 */
export function registrationRequest(self: Self, timeToLiveS: number, isDiscovered: boolean): RequestOf<'RRQ'> {
  const keepAlive = self.endpointId !== undefined;
  return {
    protocolIdentifier: H225_PROTOCOL,
    discoveryComplete: isDiscovered,
    callSignalAddress: [toTransport(self.terminal.address)],
    rasAddress: [rasAddressOf(self)],
    terminalType: endpointTypeOf(self.terminal.role, self.product),
    terminalAlias: keepAlive ? undefined : aliasesOf(self),
    gatekeeperIdentifier: self.gatekeeperId,
    endpointVendor: vendorOf(self.product),
    timeToLive: Math.min(TIME_TO_LIVE_S_MAX, Math.max(1, Math.ceil(timeToLiveS))),
    keepAlive,
    endpointIdentifier: self.endpointId,
    willSupplyUUIEs: false,
    maintainConnection: false,
    supportsAssignedGK: false,
  };
}

export function unregistrationRequest(self: Self): RequestOf<'URQ'> {
  return {
    callSignalAddress: [toTransport(self.terminal.address)],
    endpointIdentifier: self.endpointId,
    gatekeeperIdentifier: self.gatekeeperId,
  };
}

type Report = Omit<RasBody<'infoRequestResponse'>, 'requestSeqNum'>;

export function infoReport(self: Self, endpointIdentifier: string, calls: readonly PerCallInfo[]): Report {
  return {
    endpointType: endpointTypeOf(self.terminal.role, self.product),
    endpointIdentifier,
    rasAddress: rasAddressOf(self),
    callSignalAddress: [toTransport(self.terminal.address)],
    endpointAlias: aliasesOf(self),
    perCallInfo: calls.length > 0 ? calls : undefined,
    needResponse: false,
  };
}
