// Stateless checks for well-formed requests that a server must still reject (RFC 3261, 8.2.1 to 8.2.3),
// shared by the user agent and the test target. Loops, unknown users, dialogs and authentication are checked in other
// layers. Syntax is checked first, and then the first problem in the order of 8.2 determines the response.

import { parseAddress } from './address.ts';
import { contactsOf, headerValues, parseMediaType } from './headers.ts';
import { headerOf, type SipHeader, type SipRequest } from './message.ts';
import { reasonPhrase } from './reasons.ts';
import { parseUri } from './uri.ts';

export interface ServerCapabilities {
  /** A registrar requires a SIP address of record. */
  readonly role: 'endpoint' | 'registrar';
  /** As in Allow. */
  readonly methods: readonly string[];
  /** Lower-case option tags supported in Require. */
  readonly extensions: readonly string[];
  /** Media types of bodies in lower case, as in Accept. */
  readonly contentTypes: readonly string[];
  /** Schemes of Request-URIs in lower case. */
  readonly schemes: readonly string[];
}

/** The response to send. Compatible with `ResponseParts`. */
export interface RequestProblem {
  readonly status: 400 | 405 | 406 | 415 | 416 | 420 | 501;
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
  return (
    syntaxProblem(request) ??
    methodProblem(request, capabilities) ??
    schemeProblem(request, capabilities) ??
    extensionProblem(request, capabilities) ??
    contentProblem(request, capabilities) ??
    acceptProblem(request, capabilities)
  );
}

function syntaxProblem(request: SipRequest): RequestProblem | null {
  const uri = parseUri(request.uri);
  // A Request-URI must not contain headers (RFC 3261, 19.1.1, Table 1). Honoring them would allow header injection.
  if (uri === null || (uri.kind === 'sip' && uri.headers.length > 0)) return badRequest('Request-URI');
  if (isBadAddress(headerOf(request, 'from'))) return badRequest('From');
  if (isBadAddress(headerOf(request, 'to'))) return badRequest('To');
  const contacts = contactsOf(request);
  if (contacts === null || (contacts === '*' && request.method !== 'REGISTER')) return badRequest('Contact');
  if (contacts !== '*' && !contacts.every((contact) => parseUri(contact.uri) !== null)) return badRequest('Contact');
  return null;
}

const isBadAddress = (value: string | undefined): boolean => value !== undefined && parseUri(parseAddress(value)?.uri ?? '') === null;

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
function extensionProblem(request: SipRequest, { extensions }: ServerCapabilities): RequestProblem | null {
  if (request.method === 'CANCEL') return null;
  const unsupported = headerValues(request, 'require').filter((tag) => !extensions.includes(tag.toLowerCase()));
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
