// The state that the parts of the SIP server share: service, transactions, media and calls. They depend only on this
// object, so tests can drive them without sockets and with a fake clock.

import type { SipHeader } from '../../protocols/sip/codec/message.ts';
import type { ServerCapabilities } from '../../protocols/sip/codec/request-check.ts';
import { bracketed } from '../../protocols/sip/codec/text.ts';
import type { MediaHub } from '../calls/media.ts';
import { incrementCount } from '../counters.ts';
import { bitsAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import type { SipCall } from './call.ts';
import type { BridgeFlow, BridgeFlows } from './flow.ts';
import { Registrar } from './registrar.ts';
import { type TargetServerTransaction, TargetTransactions } from './transactions.ts';

export class SipBridge {
  readonly service: TargetService;
  readonly flows: BridgeFlows;
  readonly media: MediaHub;
  readonly transactions: TargetTransactions;
  readonly registrar: Registrar;
  /** By `dialogKey`. */
  readonly calls = new Map<string, SipCall>();
  /** Number of tags issued. */
  tags = 0;
  /** Number of requests so far, which is the index of the next fault draw. */
  arrivals = 0;
  /** When true, new requests get 503. */
  isStopping = false;

  constructor(service: TargetService, flows: BridgeFlows, media: MediaHub) {
    this.service = service;
    this.flows = flows;
    this.media = media;
    this.transactions = new TargetTransactions(service, flows);
    this.registrar = new Registrar(service);
  }

  /** Returns a tag that is unique for this server and the same in every run with this seed. */
  nextTag(): string {
    const number = this.tags++;
    return `${bitsAt(this.service.options.seed, RANDOM_STREAMS.sipTag, number).toString(36)}-${number}`;
  }

  /** Sends a final response outside of any call. */
  reply(transaction: TargetServerTransaction, status: number, headers?: readonly SipHeader[], reason?: string): void {
    if (transaction.request.method === 'INVITE') incrementCount(this.service.counters.sip.calls.rejected, status);
    this.transactions.respond(transaction, { status, reason, toTag: this.nextTag(), headers });
  }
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

export const RETRY_SOON: SipHeader = { name: 'retry-after', value: '1' };

export const contactHeader = ({ localHost, localPort, transport }: BridgeFlow): SipHeader => ({
  name: 'contact',
  value: `<sip:bridge@${bracketed(localHost)}:${localPort}${transport === 'UDP' ? '' : `;transport=${transport.toLowerCase()}`}>`,
});

/** Builds a Warning header that explains a rejection (RFC 3261, 20.43). */
export const warningHeader = (code: number, text: string): SipHeader => ({
  name: 'warning',
  value: `${code} target "${text.replace(/["\\\r\n]/g, ' ')}"`,
});
