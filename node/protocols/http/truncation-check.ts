// Detects a compressed body that ends too early although its framing is intact, as when the application behind a proxy
// dies. Decompressing every body would cost several times as much as its request, so only as many are decompressed as a
// budget allows. Every other gzip body without a declared length is judged by its trailer (RFC 1952, 2.3).

import { networkError } from '../../base/network-cause.ts';
import { isCutOff, LINE_FEED } from './response-body.ts';

export const BODY_TRUNCATED = 'body-truncated';

/** Compressed bytes that a worker decompresses for this check, which takes about one percent of a core. */
const BUDGET = { bytesPerMs: 256, burstMs: 2000, bodyBytesMin: 4096, bodyBytesMax: 256 * 1024 } as const;
const GZIP = { firstByte: 0x1f, bytesMin: 20, ratioMax: 1032 } as const;

/** The time up to which the budget has been spent. */
let spentUntilMs = Number.NEGATIVE_INFINITY;

const hasBudget = (nowMs: number): boolean => spentUntilMs < nowMs + BUDGET.burstMs;

function spend(bytes: number, nowMs: number): void {
  spentUntilMs = Math.max(spentUntilMs, nowMs) + bytes / BUDGET.bytesPerMs;
}

export class TruncationCheck {
  readonly #coding: string;
  /** Null if the body will not be decompressed. */
  #chunks: Buffer[] | null;
  #bytes = 0;
  #firstByte = 0;
  /** The last four bytes in little-endian order, in which gzip stores the uncompressed size. */
  #tail = 0;

  private constructor(coding: string, isKept: boolean) {
    this.#coding = coding;
    this.#chunks = isKept ? [] : null;
  }

  /** Returns null if the body of this response is not checked. */
  static of(coding: string, hasLength: boolean, nowMs: number): TruncationCheck | null {
    const isKept = hasBudget(nowMs);
    if (isKept) spend(BUDGET.bodyBytesMin, nowMs);
    return isKept || (coding === 'gzip' && !hasLength) ? new TruncationCheck(coding, isKept) : null;
  }

  write(bytes: Buffer): void {
    if (this.#bytes === 0) this.#firstByte = bytes[0] ?? 0;
    this.#bytes += bytes.length;
    for (let at = Math.max(0, bytes.length - 4); at < bytes.length; at++) this.#tail = (this.#tail >>> 8) | ((bytes[at] as number) << 24);
    if (this.#bytes > BUDGET.bodyBytesMax) this.#chunks = null;
    this.#chunks?.push(Buffer.from(bytes));
  }

  /** Returns the error of a truncated body, or null. */
  end(nowMs: number): Error | null {
    if (this.#bytes === 0 || !this.#isTruncated(nowMs)) return null;
    return networkError(BODY_TRUNCATED, `the ${this.#coding} body broke off after ${this.#bytes} bytes`);
  }

  #isTruncated(nowMs: number): boolean {
    // Bodies that were kept at the same time may overdraw the budget, but only by one more burst.
    if (this.#chunks !== null && hasBudget(nowMs + BUDGET.burstMs)) {
      spend(this.#bytes, nowMs);
      return isCutOff(Buffer.concat(this.#chunks), this.#coding);
    }
    if (this.#coding !== 'gzip' || this.#firstByte !== GZIP.firstByte) return false;
    // A line break after the trailer hides it.
    if (this.#tail >>> 24 === LINE_FEED) return false;
    return this.#bytes < GZIP.bytesMin || this.#tail >>> 0 > this.#bytes * GZIP.ratioMax;
  }
}
