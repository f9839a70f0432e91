// Remembers the client transactions that only wait for late responses: a completed non-INVITE transaction (RFC 3261,
// timer K) and the accepted INVITE of a call that has ended (RFC 6026, timer M). A busy stack has hundreds of thousands,
// and as objects they would cost a fifth of its CPU time in garbage collection. Branches end in a counter, so each
// transaction is instead one entry in a page of consecutive branches. Only the request rate limits their number.

import type { Clock } from '../../../base/clock.ts';
import { TimerWheel, type TimerWheelItem } from '../../../base/timer-wheel.ts';
import type { SipResponse } from '../codec/message.ts';
import { digitValue, ID_RADIX } from '../ids.ts';

export interface UnwantedDialogHandler {
  /** Receives a 2xx for an INVITE whose call has ended. */
  terminateUnwantedDialog(response: SipResponse): void;
}

/** The method of a non-INVITE transaction, or the handler of an INVITE transaction. */
type Lingering = string | UnwantedDialogHandler;

interface Page extends TimerWheelItem {
  /** The common start of the page's branches. */
  readonly stem: string;
  readonly entries: (Lingering | undefined)[];
  readonly endsAtMs: Float64Array;
}

/** The last digits of a branch are its index in the page. */
const INDEX_DIGITS = 2;
const PAGE_ENTRIES = ID_RADIX ** INDEX_DIGITS;
/** A page is kept this much longer than it is needed, so that few entries move its deadline. */
const PAGE_GRACE_MS = 1_000;

/** Returns NaN if the branch does not end in a counter. */
const indexOf = (branch: string): number => digitValue(branch, branch.length - 2) * ID_RADIX + digitValue(branch, branch.length - 1);

export class LingeringTransactions {
  readonly #pages = new Map<string, Page>();
  readonly #wheel: TimerWheel<Page>;

  constructor(clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>) {
    this.#wheel = new TimerWheel(clock, ({ stem }) => this.#pages.delete(stem));
  }

  /** Returns false if the branch does not end in a counter. */
  add(branch: string, entry: Lingering, endAtMs: number): boolean {
    const index = indexOf(branch);
    if (Number.isNaN(index)) return false;
    const stem = branch.slice(0, -INDEX_DIGITS);
    const page = this.#pages.get(stem) ?? this.#addPage(stem);
    page.entries[index] = entry;
    page.endsAtMs[index] = endAtMs;
    if (page.dueMs < endAtMs) this.#wheel.schedule(page, endAtMs + PAGE_GRACE_MS);
    return true;
  }

  find(branch: string, nowMs: number): Lingering | undefined {
    const page = this.#pages.get(branch.slice(0, -INDEX_DIGITS));
    const index = indexOf(branch);
    return (page?.endsAtMs[index] ?? nowMs) > nowMs ? page?.entries[index] : undefined;
  }

  /** Scans all entries. */
  count(nowMs: number): number {
    let count = 0;
    for (const { endsAtMs } of this.#pages.values()) for (const endAtMs of endsAtMs) if (endAtMs > nowMs) count++;
    return count;
  }

  close(): void {
    this.#wheel.close();
    this.#pages.clear();
  }

  #addPage(stem: string): Page {
    const page: Page = {
      stem,
      entries: new Array(PAGE_ENTRIES),
      endsAtMs: new Float64Array(PAGE_ENTRIES),
      dueMs: Number.NEGATIVE_INFINITY,
      slot: null,
    };
    this.#pages.set(stem, page);
    return page;
  }
}
