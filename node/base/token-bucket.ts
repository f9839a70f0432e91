// A token bucket that can go into debt: a caller with a positive balance may spend any amount, and must then wait until
// the debt is repaid. This admits items larger than the burst, and costs that are known only afterward.

export class TokenBucket {
  readonly #ratePerS: number;
  readonly #burst: number;
  #tokens: number;
  #filledAtMs: number;

  constructor(ratePerS: number, burst: number, nowMs: number) {
    this.#ratePerS = ratePerS;
    this.#burst = burst;
    this.#tokens = burst;
    this.#filledAtMs = nowMs;
  }

  /** Refills the bucket up to `nowMs`. Call it before `spend`. */
  hasTokens(nowMs: number): boolean {
    this.#tokens = this.#tokensAt(nowMs);
    this.#filledAtMs = nowMs;
    return this.#tokens > 0;
  }

  isFull(nowMs: number): boolean {
    return this.#tokensAt(nowMs) >= this.#burst;
  }

  spend(tokens: number): void {
    this.#tokens -= tokens;
  }

  #tokensAt(nowMs: number): number {
    return Math.min(this.#burst, this.#tokens + ((nowMs - this.#filledAtMs) * this.#ratePerS) / 1000);
  }
}
