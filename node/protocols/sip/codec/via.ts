// Parses the Via header (RFC 3261, 20.42; RFC 3581), which records a request's path and where its response must go. It
// is parsed for every message, because transactions are matched by it. This file also computes the response address.

import type { SipResponse, Via } from './message.ts';
import {
  HOST_SOURCE,
  type ParameterSlot,
  PORT_MAX,
  parametersFrom,
  parseSipNumber,
  readParameter,
  type SipParameters,
  sliceTrimmed,
  TOKEN_SOURCE,
  unbracketed,
} from './text.ts';

const SEMICOLON = 0x3b;
const COMMA = 0x2c;

/** The magic cookie that starts a globally unique branch (RFC 3261, 8.1.1.7). */
export const BRANCH_COOKIE = 'z9hG4bK';

/** Whether a branch identifies a transaction. False for RFC 2543 branches and for the bare cookie (RFC 4475, 3.2.1). */
export function isUniqueBranch(branch: string): boolean {
  if (branch.length <= BRANCH_COOKIE.length) return false;
  return branch.startsWith(BRANCH_COOKIE) || branch.slice(0, BRANCH_COOKIE.length).toLowerCase() === 'z9hg4bk';
}

/** Parses the first Via of a field value, or returns null if it is malformed. `text` excludes any further comma-separated values. */
export function parseVia(value: string): Via | null {
  const match = COMMON_VIA.exec(value);
  const common = match === null ? null : commonViaOf(match);
  if (common !== null) return common;
  const via = parseSentBy(value);
  return via !== null && readParameters(value, via) ? via : null;
}

/**
 * A single Via as this stack sends it and servers return it, with the parameters of RFC 3581 in their usual places. It
 * takes a third of the time of the general parser.
 */
const COMMON_VIA =
  /^SIP\/2\.0\/([A-Z]+) ([\w.-]+):([1-9]\d{0,4})(?:;received=([\d.]+))?;branch=([\w.-]+)(?:;rport(?:=(\d{1,5})|()))?(?:;received=([\d.]+))?$/;

/** Builds the Via that `COMMON_VIA` matched. Returns null if a port is out of range. */
function commonViaOf(match: RegExpExecArray): Via | null {
  const port = parseSipNumber(match[3] as string, PORT_MAX);
  const rportText = match[6];
  const rport = rportText !== undefined ? parseSipNumber(rportText, PORT_MAX) : match[7] === undefined ? undefined : null;
  if (port < 0 || rport === -1) return null;
  return {
    transport: match[1] as string,
    host: match[2] as string,
    port,
    branch: match[5] as string,
    rport,
    received: match[8] ?? match[4] ?? null,
    text: match[0],
  };
}

type WritableVia = { -readonly [Key in keyof Via]: Via[Key] };

const SLASH = String.raw`[ \t]*/[ \t]*`;
const SENT_PROTOCOL = `${TOKEN_SOURCE}${SLASH}${TOKEN_SOURCE}${SLASH}(${TOKEN_SOURCE})`;
const SENT_BY = new RegExp(String.raw`^${SENT_PROTOCOL}[ \t]+(${HOST_SOURCE})[ \t]*(?::[ \t]*(\d*)[ \t]*)?`);

/** Parses only the part before the parameters, which is enough to respond even if they are malformed. `text` ends where they start. */
export function parseSentBy(value: string): WritableVia | null {
  const match = SENT_BY.exec(value);
  if (match === null) return null;
  const [text, transport = '', host = '', portText] = match;
  const port = portText === undefined ? null : parseSipNumber(portText, PORT_MAX);
  if (port !== null && port <= 0) return null;
  return { transport: transport.toUpperCase(), host: unbracketed(host), port, branch: '', rport: undefined, received: null, text };
}

/** Adds the parameters to `via` and to its text. Returns false if they are malformed. */
function readParameters(value: string, via: WritableVia): boolean {
  let at = via.text.length;
  while (at < value.length && value.charCodeAt(at) !== COMMA) {
    if (value.charCodeAt(at) !== SEMICOLON) return false;
    at = readParameter(value, at, slot);
    if (at < 0) return false;
    if (slot.name === 'branch') via.branch = slot.value ?? '';
    else if (slot.name === 'received') via.received = slot.value === null ? null : unbracketed(slot.value);
    else if (slot.name === 'rport') {
      via.rport = slot.value === null ? null : parseSipNumber(slot.value, PORT_MAX);
      if (via.rport === -1) return false;
    }
  }
  via.text = sliceTrimmed(value, 0, at);
  return true;
}

const slot: ParameterSlot = { name: '', value: null };

/** Returns all parameters of a Via, including the rarely needed ones (maddr, ttl, keep, alias). */
export function viaParametersOf(via: Via): SipParameters {
  const semicolon = via.text.indexOf(';');
  return (semicolon < 0 ? null : parametersFrom(via.text, semicolon)) ?? new Map();
}

/** A response with a second Via is meant for another element, so a client discards it (RFC 3261, 8.1.3.3; RFC 4475, 3.3.10). */
export function isMisrouted(response: SipResponse): boolean {
  const { fields } = response;
  if (fields.isSingleViaKnown) return false;
  const first = fields.indexOf('via');
  // The field starts with the first value's text, so any extra length is a second value.
  return first < 0 || fields.indexOf('via', first + 1) >= 0 || fields.valueAt(first).length !== response.via.text.length;
}

/**
 * Returns the destination of a UDP response (RFC 3261, 18.2.2; RFC 3581, 4): maddr, or else the request's `source` host
 * with the port selected by rport or sent-by. Over a connection, this address is only a fallback.
 */
export function responseTarget(via: Via, source: { readonly host: string; readonly port: number }): { host: string; port: number } {
  const port = via.port ?? (via.transport === 'TLS' ? 5061 : 5060);
  const maddr = via.text.includes('maddr') ? viaParametersOf(via).get('maddr') : null;
  if (typeof maddr === 'string') return { host: unbracketed(maddr), port };
  return { host: source.host, port: via.rport === undefined ? port : source.port };
}
