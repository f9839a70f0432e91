// Determines the transport, host and port of a URI (RFC 3261, 18.1.1; RFC 3263 without NAPTR and SRV records).

import { unbracketed } from '../codec/text.ts';
import { parseUri, type SipUri } from '../codec/uri.ts';
import type { SipTransportName } from '../types.ts';

export interface SipDestination {
  readonly transport: SipTransportName;
  /** A host name or an IP literal. */
  readonly host: string;
  readonly port: number;
}

/** Returns the reason instead if the URI has no usable destination. */
export function destinationOf(text: string, fallback: SipTransportName): SipDestination | string {
  const uri = parseUri(text);
  if (uri?.kind !== 'sip') return `not a SIP URI: ${text.slice(0, 80)}`;
  const transport = transportOf(uri, fallback);
  if (transport === null) return `unsupported transport: ${uri.parameters.get('transport')}`;
  const host = unbracketed(uri.parameters.get('maddr') ?? uri.host).toLowerCase();
  return { transport, host, port: uri.port ?? (transport === 'tls' ? 5061 : 5060) };
}

function transportOf(uri: SipUri, fallback: SipTransportName): SipTransportName | null {
  const explicit = uri.parameters.get('transport')?.toLowerCase();
  if (uri.scheme === 'sips') return explicit === undefined || explicit === 'tcp' || explicit === 'tls' ? 'tls' : null;
  if (explicit === undefined) return fallback;
  return explicit === 'udp' || explicit === 'tcp' || explicit === 'tls' ? explicit : null;
}
