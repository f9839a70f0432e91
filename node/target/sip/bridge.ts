// The state that the parts of the SIP server share: service, transactions, media and calls. They depend only on this
// object, so tests can drive them without sockets and with a fake clock.

import type { SipHeader } from '../../protocols/sip/codec/message.ts';
import type { ServerCapabilities } from '../../protocols/sip/codec/request-check.ts';
import { bracketed } from '../../protocols/sip/codec/text.ts';
import type { MediaHub } from '../calls/media.ts';
import { incrementCount } from '../counters.ts';
import { bitsAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import type { SipBridgeCall } from './call.ts';
import type { BridgeFlow, BridgeFlows } from './flow.ts';
import { createRegistrar, type Registrar } from './registrar.ts';
import { type TargetServerTransaction, TargetTransactions } from './transactions.ts';

export interface SipBridge {
  readonly service: TargetService;
  readonly flows: BridgeFlows;
  readonly media: MediaHub;
  readonly transactions: TargetTransactions;
  readonly registrar: Registrar;
  /** Keyed by Call-ID and local tag. */
  readonly calls: Map<string, SipBridgeCall>;
  /** Number of tags issued. */
  tags: number;
  /** Number of requests so far, which is the index of the next fault draw. */
  arrivals: number;
  /** When true, new requests get 503. */
  isStopping: boolean;
}

/** Unsupported requests get 405, 415, 416, 420 or 501 (node/protocols/sip/codec/request-check.ts). */
export const CAPABILITIES: ServerCapabilities = {
  role: 'registrar',
  methods: ['INVITE', 'ACK', 'BYE', 'CANCEL', 'OPTIONS', 'INFO', 'PRACK', 'UPDATE', 'REGISTER'],
  extensions: ['100rel', 'timer'],
  contentTypes: ['application/sdp', 'application/dtmf-relay', 'application/dtmf'],
  schemes: ['sip'],
};

export const capabilityHeaders: readonly SipHeader[] = [
  { name: 'allow', value: CAPABILITIES.methods.join(', ') },
  { name: 'supported', value: CAPABILITIES.extensions.join(', ') },
];

export function createSipBridge(init: Pick<SipBridge, 'service' | 'flows' | 'media'>): SipBridge {
  const { service, flows } = init;
  return {
    ...init,
    transactions: new TargetTransactions(service, flows),
    registrar: createRegistrar(service.counters.sip.bindings, service.options.sipBindingsMax),
    calls: new Map(),
    tags: 0,
    arrivals: 0,
    isStopping: false,
  };
}

/** Returns a tag that is unique for this server and the same in every run with this seed. */
export function nextTag(bridge: SipBridge): string {
  const number = bridge.tags++;
  return `${bitsAt(bridge.service.options.seed, RANDOM_STREAMS.sipTag, number).toString(36)}-${number}`;
}

export const contactOf = ({ localHost, localPort, transport }: BridgeFlow): string =>
  `<sip:bridge@${bracketed(localHost)}:${localPort}${transport === 'UDP' ? '' : `;transport=${transport.toLowerCase()}`}>`;

/** Builds a Warning header that explains a rejection (RFC 3261, 20.43). */
export const warningHeader = (code: number, text: string): SipHeader => ({
  name: 'warning',
  value: `${code} target "${text.replace(/["\\\r\n]/g, ' ')}"`,
});

/** Sends a final response outside of any call. */
export function reply(
  bridge: SipBridge,
  transaction: TargetServerTransaction,
  status: number,
  headers: readonly SipHeader[] = [],
  reason?: string,
): void {
  if (transaction.request.method === 'INVITE') incrementCount(bridge.service.counters.sip.calls.rejected, status);
  bridge.transactions.respond(transaction, { status, reason, toTag: nextTag(bridge), headers });
}
