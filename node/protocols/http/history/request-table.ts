// Stores what remains of exchanges, in rows that are overwritten in place. Every request is written here, and hardly any
// is read. As objects, the rows would cost several cache misses each, because V8 puts every time into a box of its own.

import { EXCERPT_SOURCE_BYTES } from '../excerpt.ts';
import type { HttpExchange } from '../exchange.ts';
import { bodyBytes } from '../request-body.ts';
import type { RequestBody } from '../types.ts';

/** The order in which `write` stores the fields. */
const NUMBER_FIELDS = [
  'requestNumber',
  'status',
  'dispatchedMs',
  'dequeuedMs',
  'sentMs',
  'firstByteMs',
  'endMs',
  'lookupMs',
  'bodyBytes',
] as const;
const REFERENCE_FIELDS = ['request', 'sentHeaders', 'generatedTraceparent', 'head', 'route', 'ended', 'httpVersion', 'details'] as const;
const NUMBERS_PER_ROW = NUMBER_FIELDS.length;
const REFERENCES_PER_ROW = REFERENCE_FIELDS.length;
const STATUS_AT = NUMBER_FIELDS.indexOf('status');
const END_MS_AT = NUMBER_FIELDS.indexOf('endMs');
const ENDED_AT = REFERENCE_FIELDS.indexOf('ended');

/** What only some requests have. */
interface RequestDetails {
  /** The stack of an error refers to its socket, so only its message is kept. */
  readonly error: { readonly message: string } | null;
  readonly sentBytes: number | undefined;
  readonly bodies: { readonly sent: Uint8Array; readonly received: Uint8Array } | null;
}

type ExchangeField = Exclude<(typeof NUMBER_FIELDS | typeof REFERENCE_FIELDS)[number], 'details'>;
export type RequestRow = Readonly<Pick<HttpExchange, ExchangeField> & { details: RequestDetails | null }>;

/** Copies the start of a body, so that the rest can be freed. */
export function copyBodyStart(body: RequestBody | Uint8Array): Uint8Array {
  const parts = typeof body === 'string' ? [Buffer.from(body.slice(0, EXCERPT_SOURCE_BYTES))] : [body].flat();
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return new Uint8Array(Buffer.concat(parts, Math.min(length, EXCERPT_SOURCE_BYTES)));
}

function detailsOf(exchange: HttpExchange, keepsBodies: boolean): RequestDetails {
  const { error } = exchange;
  const { body } = exchange.request;
  return {
    error: error && { message: error.message || String((error as NodeJS.ErrnoException).code) },
    sentBytes: body === undefined ? undefined : bodyBytes(body),
    bodies: keepsBodies ? { sent: copyBodyStart(body ?? ''), received: copyBodyStart(exchange.content()) } : null,
  };
}

export class RequestTable {
  readonly #numbers: number[];
  readonly #references: unknown[];

  constructor(rowCount: number) {
    this.#numbers = new Array<number>(rowCount * NUMBERS_PER_ROW).fill(Number.NaN);
    this.#references = new Array(rowCount * REFERENCES_PER_ROW).fill(null);
  }

  write(row: number, exchange: HttpExchange, keepsBodies: boolean): void {
    const numbers = this.#numbers;
    let at = row * NUMBERS_PER_ROW;
    numbers[at++] = exchange.requestNumber;
    numbers[at++] = exchange.status;
    numbers[at++] = exchange.dispatchedMs;
    numbers[at++] = exchange.dequeuedMs;
    numbers[at++] = exchange.sentMs;
    numbers[at++] = exchange.firstByteMs;
    numbers[at++] = exchange.endMs;
    numbers[at++] = exchange.lookupMs;
    numbers[at] = exchange.bodyBytes;
    const { request } = exchange;
    const hasBody = request.body !== undefined;
    const references = this.#references;
    at = row * REFERENCES_PER_ROW;
    references[at++] = hasBody ? { ...request, body: undefined } : request;
    references[at++] = exchange.sentHeaders;
    references[at++] = exchange.generatedTraceparent;
    references[at++] = exchange.head;
    references[at++] = exchange.route;
    references[at++] = exchange.ended;
    references[at++] = exchange.httpVersion;
    references[at] = hasBody || keepsBodies || exchange.error !== null ? detailsOf(exchange, keepsBodies) : null;
  }

  /** Returns true if the exchange sent the row's request again after it had ended, and with the same outcome. */
  isRepeatedBy(row: number, { request, status, ended, dispatchedMs }: HttpExchange): boolean {
    const known = this.#references[row * REFERENCES_PER_ROW] as RequestRow['request'] | null;
    const isSameRequest = request.path === known?.path && request.method === known.method && request.origin === known.origin;
    if (!isSameRequest || request.body !== undefined) return false;
    const numbersAt = row * NUMBERS_PER_ROW;
    const hasSameOutcome =
      status === this.#numbers[numbersAt + STATUS_AT] && ended === this.#references[row * REFERENCES_PER_ROW + ENDED_AT];
    return hasSameOutcome && dispatchedMs >= (this.#numbers[numbersAt + END_MS_AT] as number);
  }

  read(row: number): RequestRow {
    const numbers = NUMBER_FIELDS.map((field, index) => [field, this.#numbers[row * NUMBERS_PER_ROW + index]]);
    const references = REFERENCE_FIELDS.map((field, index) => [field, this.#references[row * REFERENCES_PER_ROW + index]]);
    return Object.fromEntries([...numbers, ...references]) as RequestRow;
  }
}

export function rowOf(exchange: HttpExchange, keepsBodies: boolean): RequestRow {
  const table = new RequestTable(1);
  table.write(0, exchange, keepsBodies);
  return table.read(0);
}
