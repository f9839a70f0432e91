// Makes an event of `run --once` safe to print: it masks secrets, limits sizes, replaces control characters and summarizes
// binary data. Both the text and the JSON output pass through here.

import { isUtf8 } from 'node:buffer';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { TraceMessage } from '../../base/trace.ts';
import type { OnceEvent, PrintedMessage } from './events.ts';
import type { Masker } from './masking.ts';

const BODY_CHARACTERS_MAX = 4000;
const BODY_LINES_MAX = 200;
const LINE_CHARACTERS_MAX = 1000;
const FOUND_CHARACTERS_MAX = 200;
const HEADERS_MAX = 100;
const FIELDS_MAX = 1000;
const HEX_BYTES_MAX = 16;
/** Masking scans more than is printed, so that a secret that spans the limit is still recognized. */
const SCANNED_CHARACTERS_MAX = 32_768;

type Body = Pick<PrintedMessage, 'body' | 'bodyBytes' | 'bodyHex' | 'bodyTruncated'>;

const shorten = (text: string, lengthMax: number): string => (text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text);
const limitForScan = (text: string): string => text.slice(0, SCANNED_CHARACTERS_MAX);
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(0, HEX_BYTES_MAX)).toString('hex');

/** Text with an occasional control character or wrongly encoded letter is still text. */
function isBinary(text: string): boolean {
  const sample = text.slice(0, 1024);
  return sample.includes('\0') || (sample.match(/[^\t\n\r\u001b -\ufffc]/g)?.length ?? 0) > sample.length / 10;
}

function bodyOf({ body = '', bodyBytes = Buffer.byteLength(body) }: TraceMessage, masker: Masker): Body {
  if (body.length === 0) return bodyBytes === 0 ? {} : { bodyBytes };
  const text = typeof body === 'string' ? limitForScan(body) : new TextDecoder().decode(body.subarray(0, SCANNED_CHARACTERS_MAX));
  if (isBinary(text)) return { bodyBytes, bodyHex: hexOf(typeof body === 'string' ? Buffer.from(text) : body) };
  const masked = masker.text(text).trimEnd();
  const lines = masked.slice(0, BODY_CHARACTERS_MAX).split(/\r?\n/);
  const isTruncated = body.length > SCANNED_CHARACTERS_MAX || masked.length > BODY_CHARACTERS_MAX || lines.length > BODY_LINES_MAX;
  return { body: lines.slice(0, BODY_LINES_MAX).map(sanitizeLine).join('\n'), bodyBytes, ...(isTruncated && { bodyTruncated: true }) };
}

/** Converts a decoded ASN.1 value into plain JSON data. */
function fieldsOf(fields: unknown, masker: Masker): unknown {
  let count = 0;
  const bytesText = (name: string, bytes: Uint8Array): string => {
    if (/^(ip|network)$/.test(name) && bytes.length === 4) return bytes.join('.');
    const text = isUtf8(bytes) ? new TextDecoder().decode(bytes) : '';
    return /^[ -~]{3,}$/.test(text) ? masker.text(text) : `0x${hexOf(bytes)}${bytes.length > HEX_BYTES_MAX ? '...' : ''}`;
  };
  const convert = (name: string, original: unknown): unknown => {
    const value = masker.field(name, original);
    count++;
    if (value instanceof Uint8Array) return shorten(bytesText(name, value), FOUND_CHARACTERS_MAX);
    if (typeof value === 'string') return sanitizeLine(shorten(masker.text(value), FOUND_CHARACTERS_MAX));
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

export function sanitize(event: OnceEvent, masker: Masker): PrintedMessage | Exclude<OnceEvent, TraceMessage> {
  const line = (text: string): string => sanitizeLine(shorten(masker.text(limitForScan(text)), LINE_CHARACTERS_MAX));
  const sanitizeValue = (name: string, value: string | null): string | null =>
    value && sanitizeLine(shorten(masker.named(name, limitForScan(value)), FOUND_CHARACTERS_MAX));
  switch (event.kind) {
    case 'message': {
      const { kind, protocol, direction, summary, peer, headers, fields, timingsMs } = event;
      const shownHeaders = headers
        ?.slice(0, HEADERS_MAX)
        .map(
          ([name, value]) => [line(name), sanitizeLine(shorten(masker.header(name, limitForScan(value)), LINE_CHARACTERS_MAX))] as const,
        );
      if (headers !== undefined && headers.length > HEADERS_MAX)
        shownHeaders?.push(['...', `${headers.length - HEADERS_MAX} more headers`]);
      return {
        kind,
        protocol,
        direction,
        summary: line(summary),
        peer: peer && line(peer),
        headers: shownHeaders,
        ...bodyOf(event, masker),
        fields: fieldsOf(fields, masker),
        timingsMs: timingsMs && Object.fromEntries(Object.entries(timingsMs).map(([phase, ms]) => [phase, roundMs(ms)])),
      };
    }
    case 'check':
      return { ...event, name: line(event.name), source: line(event.source), found: sanitizeValue(event.source, event.found) };
    case 'capture':
      return {
        ...event,
        name: line(event.name),
        source: line(event.source),
        found: sanitizeValue(`${event.name} ${event.source}`, event.found),
      };
    case 'error':
      return { ...event, cause: line(event.cause), text: line(event.text) };
    case 'result':
      return { ...event, reason: event.reason && line(event.reason) };
    case 'endpoint':
      return event;
    default:
      return { ...event, text: line(event.text) };
  }
}

export const roundMs = (ms: number): number => Math.round(ms * 10) / 10;
