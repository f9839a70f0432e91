// Compiles SIP options once per group: the server address, templates for URIs and headers, and the SIP-specific steps.

import { uriHost } from '../../base/host-port.ts';
import { compileTemplate } from '../../plan/template.ts';
import { compileCalls, type ProtocolStep } from '../../protocols/calls/options.ts';
import { compileAccount, compileUri } from '../../protocols/sip/endpoint/account.ts';
import type { SipTransportName } from '../../protocols/sip/types.ts';
import type { SipCallAdapter } from './call-adapter.ts';
import type { SipOptions, SipStep } from './options.ts';

interface SipServerAddress {
  readonly scheme: 'sip' | 'sips';
  /** Hostname or IP literal as written, without brackets. */
  readonly host: string;
  readonly port: number;
  readonly transport: SipTransportName;
}

const SERVER = /^(?:(sips?):)?(?:[^@\s]*@)?(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(?::(\d{1,5}))?(?:;lr)?(?:;transport=(udp|tcp|tls))?(?:;lr)?$/i;

/** Parses a server address, or returns null. The default port is 5060, or 5061 for TLS (RFC 3261, 19.1.2). */
export function parseServer(text: string): SipServerAddress | null {
  const match = SERVER.exec(text);
  if (match === null) return null;
  const scheme = match[1]?.toLowerCase() === 'sips' ? 'sips' : 'sip';
  const transport = (match[4]?.toLowerCase() ?? (scheme === 'sips' ? 'tls' : 'udp')) as SipTransportName;
  const port = match[3] === undefined ? (transport === 'tls' ? 5061 : 5060) : Number(match[3]);
  if (port < 1 || port > 65_535) return null;
  return { scheme, host: (match[2] as string).replace(/^\[|\]$/g, ''), port, transport };
}

function compileSipStep(step: SipStep): ProtocolStep<SipCallAdapter> {
  if ('options' in step) return { text: null, perform: (line, _text, done) => line.options(done) };
  if ('transfer' in step) return { transferTo: compileUri(step.transfer.to), consult: step.transfer.consult ?? null };
  const { type, body } = step.info;
  return { text: compileTemplate(body), perform: (line, text, done) => line.info(type, text, done) };
}

/** Compiles the options. They must have passed check(), so the server address is valid. */
export function compileSip(options: SipOptions) {
  const server = parseServer(options.server) as SipServerAddress;
  const { call } = options;
  return {
    server,
    ...compileAccount(options, server.scheme, uriHost(server.host)),
    /** Null if the participants only wait for incoming calls. */
    call: call === undefined ? null : compileUri(call),
    behavior: compileCalls(options, call !== undefined, compileSipStep),
  };
}
