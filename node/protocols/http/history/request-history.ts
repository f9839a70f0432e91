// Remembers the latest HTTP requests of a session, in case it becomes an example. All clients of the session share one
// ring of rows, which are overwritten in place, so an ordinary request allocates nothing for it.

import type { ExampleWriter, HistorySource, SessionHistory } from '../../../base/trace/session-history.ts';
import { plural } from '../../../stats/units.ts';
import type { HttpExchange } from '../exchange.ts';
import { ReceivedCookies } from '../received-cookies.ts';
import type { HttpTransport } from '../transport/transport.ts';
import { identifyExchange, RequestRecord } from './request-record.ts';
import { type RequestRow, RequestTable, rowOf } from './request-table.ts';

/** Each row takes 136 bytes in every session, and keeps its headers alive. */
const REQUESTS_MAX = 8;

const histories = new WeakMap<SessionHistory, RequestHistory>();

/** Marks the gaps, because the requests on both sides of one would otherwise look consecutive. */
function writeRows(writer: ExampleWriter, rows: readonly RequestRow[]): void {
  for (const [index, row] of rows.entries()) {
    const previous = rows[index - 1] ?? row;
    const missing = row.requestNumber - previous.requestNumber - 1;
    if (missing > 0) writer.traceAt(row.dispatchedMs)({ kind: 'state', protocol: 'http', text: `${plural(missing, 'request')} not kept` });
    new RequestRecord(row).writeEvents(writer);
  }
}

/** It is its own table, because each further object would be a cache miss in every request. */
export class RequestHistory extends RequestTable implements HistorySource {
  readonly keepsBodies: boolean;
  readonly #session: SessionHistory;
  #count = 0;
  #clientCount = 0;
  /** The latest exchange, if it has no row. */
  #unstored: HttpExchange | null = null;
  #latestSlot = REQUESTS_MAX - 1;
  #latestPath = '';
  #isLatestRepetition = false;
  /** The number of the request that an example would be about, or the row of a stream. */
  #subject: number | RequestRow = -1;
  /** They already list the requests in flight, so the start of a request costs nothing here. */
  #transports: readonly HttpTransport[] = [];

  private constructor(session: SessionHistory) {
    super(REQUESTS_MAX);
    this.#session = session;
    this.keepsBodies = session.keepsBodies === true;
    session.addHistory?.(this);
  }

  /** Returns null if the session keeps no history. */
  static of(session: SessionHistory | undefined): RequestHistory | null {
    if (session?.addHistory === undefined) return null;
    const history = histories.get(session) ?? new RequestHistory(session);
    histories.set(session, history);
    return history;
  }

  addClient(transport: HttpTransport): void {
    this.#clientCount++;
    if (!this.#transports.includes(transport)) this.#transports = this.#transports.concat(transport);
  }

  /** Returns a function that makes an open stream the subject of what the session reports next. */
  selectorOf(stream: HttpExchange): () => void {
    const row: RequestRow = { ...rowOf(stream, false), ended: 'answered' };
    return () => this.select(row);
  }

  /**
   * Gives the exchange its number. Of consecutive repetitions, only the first and the last stay. Polling thus does not
   * displace what led to it, and a tight loop keeps fewer headers alive for the garbage collector to copy.
   */
  add(exchange: HttpExchange, isBodySecret = false): void {
    const { path } = exchange.request;
    const isRepetition = path === this.#latestPath && this.isRepeatedBy(this.#latestSlot, exchange);
    const slot = isRepetition && this.#isLatestRepetition ? this.#latestSlot : (this.#latestSlot + 1) % REQUESTS_MAX;
    this.#unstored = null;
    this.#latestSlot = slot;
    this.#latestPath = path;
    this.#isLatestRepetition = isRepetition;
    exchange.requestNumber = this.#count++;
    this.write(slot, exchange, this.keepsBodies && !isBodySecret);
    this.select(exchange.requestNumber);
  }

  /** Remembers the exchange only until its client starts the next request, which needs no copy. Errors and durations are reported before that. */
  addBriefly(exchange: HttpExchange, isBodySecret?: boolean): void {
    // Another client's request could end first, and a body could be released.
    if (this.#clientCount > 1 || this.keepsBodies) return this.add(exchange, isBodySecret);
    this.#unstored = exchange;
    exchange.requestNumber = this.#count++;
    this.select(exchange.requestNumber);
  }

  /** Gives a row to the exchange that was added briefly. Its client must not have reused it yet. */
  storeLatest(): void {
    if (this.#unstored === null) return;
    this.#count--;
    this.add(this.#unstored);
  }

  /** Makes a request the subject of what the session reports next. Parallel requests may have ended since. */
  select(subject: number | RequestRow = -1): void {
    this.#subject = subject;
    this.#session.addHistory?.(this);
  }

  writeHistory(writer: ExampleWriter): void {
    const slots = Array.from({ length: REQUESTS_MAX }, (_, slot) => this.read(slot));
    const rows = slots.filter(({ requestNumber }) => requestNumber >= 0).sort((left, right) => left.requestNumber - right.requestNumber);
    if (this.#unstored !== null && !Number.isNaN(this.#unstored.endMs)) rows.push(rowOf(this.#unstored, false));
    const subject = typeof this.#subject === 'number' ? rows.find(({ requestNumber }) => requestNumber === this.#subject) : this.#subject;
    writer.omit(2 * (this.#count - rows.length));
    if (subject !== undefined) new RequestRecord(subject).identify(writer);
    else if (this.#count > 0) identifyExchange(writer, []);
    writeRows(writer, rows);
    for (const value of ReceivedCookies.secretsOf(this.#session)) writer.mask(value);
    for (const { sweeper, clock } of this.#transports) {
      const pending = sweeper.inFlight.filter((exchange) => exchange.belongsTo(this));
      writer.omit(pending.splice(REQUESTS_MAX).length);
      for (const exchange of pending) new RequestRecord(rowOf(exchange, false)).writePending(writer, clock.nowMs());
    }
  }
}
