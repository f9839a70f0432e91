// Makes a trace event safe to show: it masks secrets, limits sizes, replaces control characters and summarizes binary data.
// Examples and `run --once` both pass through here.

import { isUtf8 } from 'node:buffer';
import { NO_REDACTION, type Redactor } from '../../../base/redactor.ts';
import { sanitizeLine, showStompTerminator } from '../../../base/sanitize-text.ts';
import { credentialsIn, credentialsOfHeader, OBSERVED_LENGTH_MIN, TRACE_MASK } from '../../../base/secrets.ts';
import { isSecretH323Field } from '../../../base/trace/h323-secrets.ts';
import type { TraceEvent, TraceMessage } from '../../../base/trace/trace.ts';
import { secretsSent } from '../../../protocols/http/excerpt.ts';
import type { ExampleMessage } from '../../../stats/examples/example-types.ts';

const BODY_CHARACTERS_MAX = 4000;
const BODY_LINES_MAX = 200;
const LINE_CHARACTERS_MAX = 1000;
const FOUND_CHARACTERS_MAX = 200;
const HEADERS_MAX = 100;
const FIELDS_MAX = 1000;
const HEX_BYTES_MAX = 16;
/** Masking scans more than is printed, so that a secret that spans the limit is still recognized. */
const SCANNED_CHARACTERS_MAX = 32_768;

type Body = Pick<ExampleMessage, 'body' | 'bodyBytes' | 'bodyHex' | 'bodyTruncated'>;

export const shorten = (text: string, lengthMax: number): string => (text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text);
const limitForScan = (text: string): string => text.slice(0, SCANNED_CHARACTERS_MAX);
const scannedText = (body: string | Uint8Array): string =>
  typeof body === 'string' ? limitForScan(body) : new TextDecoder().decode(body.subarray(0, SCANNED_CHARACTERS_MAX));
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(0, HEX_BYTES_MAX)).toString('hex');

/** Remembers the credentials in a message, because another message may repeat them without their names. */
export function learnCredentials(
  { protocol, direction, summary, headers = [], body = '' }: TraceMessage,
  redactor: Pick<Redactor, 'add'>,
): void {
  const text = scannedText(body);
  const observed = [...credentialsIn(`${summary} ${text}`), ...headers.flatMap(([name, value]) => credentialsOfHeader(name, value))];
  // Cookies are chosen by the target, so the longer minimum applies to them.
  const request = { path: summary, headers: headers.filter(([name]) => !/^cookie$/i.test(name)).flat(), body: text };
  const sent = protocol === 'http' && direction === 'sent' ? secretsSent(request) : [];
  for (const value of [...sent, ...observed.filter(({ length }) => length >= OBSERVED_LENGTH_MIN)]) redactor.add(value);
}

/** Text with an occasional control character or wrongly encoded letter is still text. */
function isBinary(text: string): boolean {
  const sample = text.slice(0, 1024);
  return sample.includes('\0') || (sample.match(/[^\t\n\r\u001b -\ufffc]/g)?.length ?? 0) > sample.length / 10;
}

function bodyOf({ body = '', bodyBytes = Buffer.byteLength(body) }: TraceMessage, redactor: Redactor): Body {
  if (body.length === 0) return bodyBytes === 0 ? {} : { bodyBytes };
  const text = showStompTerminator(scannedText(body));
  if (isBinary(text)) {
    const start = text.slice(0, LINE_CHARACTERS_MAX);
    const showsSecret = !redactor.text(start).startsWith(start.slice(0, HEX_BYTES_MAX));
    return { bodyBytes, ...(!showsSecret && { bodyHex: hexOf(typeof body === 'string' ? Buffer.from(text) : body) }) };
  }
  const masked = redactor.text(text).trimEnd();
  const lines = masked.slice(0, BODY_CHARACTERS_MAX).split(/\r?\n/);
  const isTruncated = body.length > SCANNED_CHARACTERS_MAX || masked.length > BODY_CHARACTERS_MAX || lines.length > BODY_LINES_MAX;
  return { body: lines.slice(0, BODY_LINES_MAX).map(sanitizeLine).join('\n'), bodyBytes, ...(isTruncated && { bodyTruncated: true }) };
}

/** Converts a decoded ASN.1 value into plain JSON data. */
function fieldsOf(fields: unknown, redactor: Redactor): unknown {
  let count = 0;
  const bytesText = (name: string, bytes: Uint8Array): string => {
    if (/^(ip|network)$/.test(name) && bytes.length === 4) return bytes.join('.');
    const text = isUtf8(bytes) ? new TextDecoder().decode(bytes) : '';
    return /^[ -~]{3,}$/.test(text) ? redactor.text(text) : `0x${hexOf(bytes)}${bytes.length > HEX_BYTES_MAX ? '...' : ''}`;
  };
  const convert = (name: string, original: unknown): unknown => {
    const value = redactor !== NO_REDACTION && isSecretH323Field(name) ? TRACE_MASK : original;
    count++;
    if (value instanceof Uint8Array) return shorten(bytesText(name, value), FOUND_CHARACTERS_MAX);
    if (typeof value === 'string') return sanitizeLine(shorten(redactor.text(value), FOUND_CHARACTERS_MAX));
    if (typeof value !== 'object' || value === null) return value;
    const entries: [string, unknown][] = [];
    for (const [key, item] of Object.entries(value)) {
      if (item === undefined) continue;
      const isOverLimit = count >= FIELDS_MAX;
      entries.push([key, isOverLimit ? '...' : convert(key, item)]);
      if (isOverLimit) break;
    }
    return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
  };
  return convert('', fields);
}

export const maskLine = (text: string, redactor: Redactor): string =>
  sanitizeLine(shorten(redactor.text(limitForScan(text)), LINE_CHARACTERS_MAX));

export function sanitizeTrace(event: TraceEvent, redactor: Redactor): ExampleMessage | Exclude<TraceEvent, TraceMessage> {
  const line = (text: string): string => maskLine(text, redactor);
  const field = (name: string, value: string): string =>
    sanitizeLine(shorten(redactor.field(name, limitForScan(value)), LINE_CHARACTERS_MAX));
  switch (event.kind) {
    case 'message': {
      const { kind, protocol, direction, summary, peer, headers, fields, timingsMs } = event;
      const shownHeaders = headers?.slice(0, HEADERS_MAX).map(([name, value]) => [line(name), field(name, value)] as const);
      if (headers !== undefined && headers.length > HEADERS_MAX)
        shownHeaders?.push(['...', `${headers.length - HEADERS_MAX} more headers`]);
      return {
        kind,
        protocol,
        direction,
        summary: line(summary),
        peer: peer && line(peer),
        headers: shownHeaders,
        ...bodyOf(event, redactor),
        fields: fieldsOf(fields, redactor),
        timingsMs: timingsMs && Object.fromEntries(Object.entries(timingsMs).map(([phase, ms]) => [phase, roundMs(ms)])),
      };
    }
    case 'check':
    case 'capture': {
      const scanned = event.found && limitForScan(event.found);
      const masked = scanned && (event.kind === 'check' ? redactor.field(event.source, scanned) : redactor.text(scanned));
      const found = masked && sanitizeLine(shorten(masked, FOUND_CHARACTERS_MAX));
      return { ...event, name: line(event.name), source: line(event.source), found };
    }
    case 'state':
      return { ...event, text: line(event.text) };
  }
}

export const roundMs = (ms: number): number => Math.round(ms * 10) / 10;
