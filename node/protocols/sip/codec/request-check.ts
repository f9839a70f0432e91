// Stateless checks for well-formed requests that a server must still reject (RFC 3261, 8.2.1 to 8.2.3, and 16.3),
// shared by the user agent and the test target. Loops, unknown users, dialogs and authentication are checked in other
// layers. Syntax is checked first, and then the first problem in the order of 8.2 determines the response.

import { parseAddress } from './address.ts';
import { contactsOf, headerValues, numberHeader, parseMediaType } from './headers.ts';
import { headerOf, type SipHeader, type SipRequest } from './message.ts';
import { reasonPhrase } from './reasons.ts';
import { parseUri } from './uri.ts';

export interface ServerCapabilities {
  /** A proxy ignores bodies, methods and Require. A registrar requires a SIP address of record. */
  readonly role: 'endpoint' | 'registrar' | 'proxy';
  /** As in Allow. */
  readonly methods: readonly string[];
  /** Lower-case option tags supported in Require, or in Proxy-Require for a proxy. */
  readonly extensions: readonly string[];
  /** Media types of bodies in lower case, as in Accept. */
  readonly contentTypes: readonly string[];
  /** Schemes of Request-URIs in lower case. */
  readonly schemes: readonly string[];
}

/** The response to send. Compatible with `ResponseParts`. */
export interface RequestProblem {
  readonly status: 400 | 405 | 406 | 415 | 416 | 420 | 483 | 501;
  readonly reason: string;
  readonly headers: readonly SipHeader[];
}

/** A known but unsupported method gets 405, and an unknown one gets 501 (RFC 3261, 21.4.6 and 21.5.2). */
const knownMethods: ReadonlySet<string> = new Set(
  'INVITE ACK BYE CANCEL OPTIONS REGISTER PRACK UPDATE INFO MESSAGE SUBSCRIBE NOTIFY REFER PUBLISH'.split(' '),
);
const sipSchemes = ['sip', 'sips'];

const problem = (status: RequestProblem['status'], headers: readonly SipHeader[] = []): RequestProblem => ({
  status,
  reason: reasonPhrase(status),
  headers,
});

/** The reason phrase names the problem (RFC 3261, 21.4.1). */
const badRequest = (fieldName: string): RequestProblem => ({ status: 400, reason: `Bad ${fieldName}`, headers: [] });

/** Returns null for an acceptable request, and always for an ACK, which never gets a response. */
export function requestProblem(request: SipRequest, capabilities: ServerCapabilities): RequestProblem | null {
  if (request.method === 'ACK') return null;
  if (capabilities.role === 'proxy') {
    return syntaxProblem(request) ?? hopsProblem(request) ?? extensionProblem(request, 'proxy-require', capabilities);
  }
  return (
    syntaxProblem(request) ??
    methodProblem(request, capabilities) ??
    schemeProblem(request, capabilities) ??
    extensionProblem(request, 'require', capabilities) ??
    contentProblem(request, capabilities) ??
    acceptProblem(request, capabilities)
  );
}

function syntaxProblem(request: SipRequest): RequestProblem | null {
  const uri = parseUri(request.uri);
  // A Request-URI must not contain headers (RFC 3261, 19.1.1, Table 1). Honoring them would allow header injection.
  if (uri === null || (uri.kind === 'sip' && uri.headers.length > 0)) return badRequest('Request-URI');
  for (const [name, displayName] of ADDRESS_HEADERS) {
    const value = headerOf(request, name);
    if (value !== undefined && !isAddress(value)) return badRequest(displayName);
  }
  const contacts = contactsOf(request);
  if (contacts === null || (contacts === '*' && request.method !== 'REGISTER')) return badRequest('Contact');
  if (contacts !== '*' && !contacts.every((contact) => parseUri(contact.uri) !== null)) return badRequest('Contact');
  return null;
}

const ADDRESS_HEADERS = [
  ['from', 'From'],
  ['to', 'To'],
] as const;

function isAddress(value: string): boolean {
  const address = parseAddress(value);
  return address !== null && parseUri(address.uri) !== null;
}

/** A Max-Forwards that is not a number up to 255 counts as absent (RFC 4475, 3.1.2.4). */
const hopsProblem = (request: SipRequest): RequestProblem | null =>
  numberHeader(request, 'max-forwards', 255) === 0 ? problem(483) : null;

function methodProblem({ method }: SipRequest, { methods }: ServerCapabilities): RequestProblem | null {
  if (methods.includes(method)) return null;
  return problem(knownMethods.has(method) ? 405 : 501, [{ name: 'allow', value: methods.join(', ') }]);
}

function schemeProblem(request: SipRequest, { schemes, role }: ServerCapabilities): RequestProblem | null {
  if (!schemes.includes(schemeOf(request.uri))) return problem(416);
  if (role !== 'registrar' || request.method !== 'REGISTER') return null;
  // RFC 3261, 10.2: the address of record is a SIP or SIPS URI.
  const addressOfRecord = parseAddress(headerOf(request, 'to') ?? '')?.uri ?? '';
  return sipSchemes.includes(schemeOf(addressOfRecord)) ? null : badRequest('Address of Record');
}

const schemeOf = (uri: string): string => uri.slice(0, Math.max(uri.indexOf(':'), 0)).toLowerCase();

/** Checks the required extensions (RFC 3261, 8.2.2.3). They are ignored in a CANCEL. */
function extensionProblem(
  request: SipRequest,
  name: 'require' | 'proxy-require',
  { extensions }: ServerCapabilities,
): RequestProblem | null {
  if (request.method === 'CANCEL') return null;
  const unsupported = headerValues(request, name).filter((tag) => !extensions.includes(tag.toLowerCase()));
  return unsupported.length === 0 ? null : problem(420, [{ name: 'unsupported', value: unsupported.join(', ') }]);
}

/** Rejects an unsupported body unless it is marked as optional (RFC 3261, 8.2.3). */
function contentProblem(request: SipRequest, { contentTypes }: ServerCapabilities): RequestProblem | null {
  if (request.body.length === 0) return null;
  if (/;[ \t]*handling[ \t]*=[ \t]*optional\b/i.test(headerOf(request, 'content-disposition') ?? '')) return null;
  const type = headerOf(request, 'content-type');
  if (type === undefined) return { status: 400, reason: 'Missing Content-Type', headers: [] };
  const encodings = headerValues(request, 'content-encoding').filter((encoding) => encoding.toLowerCase() !== 'identity');
  if (encodings.length > 0) return problem(415, [{ name: 'accept-encoding', value: 'identity' }]);
  const mediaType = parseMediaType(type);
  if (mediaType === null) return badRequest('Content-Type');
  return contentTypes.includes(mediaType.type) ? null : problem(415, [{ name: 'accept', value: contentTypes.join(', ') }]);
}

/** An INVITE whose sender does not accept SDP cannot be answered (RFC 3261, 21.4.7). */
function acceptProblem(request: SipRequest, { contentTypes }: ServerCapabilities): RequestProblem | null {
  const hasAccept = request.method === 'INVITE' && headerOf(request, 'accept') !== undefined;
  if (!hasAccept || !contentTypes.includes('application/sdp')) return null;
  const ranges = headerValues(request, 'accept').map((value) => parseMediaType(value)?.type);
  if (ranges.some((range) => range === 'application/sdp' || range === 'application/*' || range === '*/*')) return null;
  return problem(406, [{ name: 'warning', value: '399 quilt-swarm "Accept has no application/sdp"' }]);
}
