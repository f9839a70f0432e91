// What a link carries, from how packets arrive. The rules are those of Google's congestion control (draft-ietf-rmcat-gcc-02):
// down to 85 % of what got through when a queue builds up, down by half the loss beyond 10 %, else up by 8 % a second. A queue
// is told by the least delay of a span against the least of the last ten to twenty seconds, which a busy generator cannot
// fake: its hiccups delay some packets and not all. It begins at the top, where a browser's probes are after a second or two.

const SPAN_MS = 250;
const BASE_MS = 10_000;
const QUEUE_MS = 30;
/** Fewer tell no share. */
const LOSS_PACKETS_MIN = 20;
const RATE_BPS_MIN = 50_000;
const NONE = Number.POSITIVE_INFINITY;

export class Estimate {
  rateBps: number;
  readonly #rateBpsMax: number;
  // Times are the receiver's.
  #spanStartMs = Number.NaN;
  #spanBytes = 0;
  #spanDelayMs = NONE;
  #baseStartMs = 0;
  #baseMs = NONE;
  #baseBeforeMs = NONE;
  #queueMs = 0;
  #throughBps = 0;
  #arrived = 0;
  #missed = 0;
  #lossShare = 0;

  constructor(rateBpsMax: number) {
    this.rateBps = rateBpsMax;
    this.#rateBpsMax = rateBpsMax;
  }

  /** The two times may be of different clocks. `sentMs`: minus infinity where it is not known. */
  arrived(sentMs: number, atMs: number, bytes: number): void {
    const spanMs = atMs - this.#spanStartMs;
    if (spanMs >= SPAN_MS) this.#endSpan(spanMs, atMs);
    if (!(Math.abs(spanMs) < SPAN_MS)) {
      this.#spanStartMs = atMs;
      this.#spanBytes = 0;
      this.#spanDelayMs = NONE;
    }
    this.#arrived++;
    this.#spanBytes += bytes;
    this.#spanDelayMs = Math.min(this.#spanDelayMs, atMs - sentMs);
  }

  /** More is to be sent. What got through of less says nothing about that, and a browser would probe. */
  beginAnew(): void {
    if (this.#queueMs <= QUEUE_MS && this.#lossShare < 0.02) this.rateBps = this.#rateBpsMax;
  }

  /** Negative: they came after all. */
  missed(count: number): void {
    this.#missed += count;
  }

  /** Where a peer tells nothing but the loss of a span. */
  reported(lossShare: number, spanMs: number): void {
    if (lossShare > 0.1) this.#lower(this.rateBps * (1 - lossShare / 2));
    else if (lossShare < 0.02) this.#raise(spanMs);
  }

  #endSpan(spanMs: number, atMs: number): void {
    if (Math.abs(atMs - this.#baseStartMs) > BASE_MS) {
      this.#baseStartMs = atMs;
      this.#baseBeforeMs = this.#baseMs;
      this.#baseMs = NONE;
    }
    this.#baseMs = Math.min(this.#baseMs, this.#spanDelayMs);
    const queueMs = this.#spanDelayMs === NONE ? 0 : this.#spanDelayMs - Math.min(this.#baseMs, this.#baseBeforeMs);
    const spanBps = (this.#spanBytes * 8_000) / spanMs;
    // Of two spans, so that one pause of the sender is not taken for all that the link carries.
    const throughBps = Math.max(spanBps, this.#throughBps);
    this.#throughBps = spanBps;
    if (this.#arrived + this.#missed >= LOSS_PACKETS_MIN) {
      this.#lossShare = this.#missed / (this.#arrived + this.#missed);
      this.#arrived = 0;
      this.#missed = 0;
      if (this.#lossShare > 0.1) this.#lower((throughBps / (1 - this.#lossShare)) * (1 - this.#lossShare / 2));
    }
    if (queueMs <= QUEUE_MS) {
      if (this.#lossShare < 0.02) this.#raise(spanMs);
    }
    // A delay that stays, without loss, is a longer way and no queue.
    else if (queueMs > this.#queueMs + 2 || this.#lossShare >= 0.02) this.#lower(0.85 * throughBps);
    this.#queueMs = queueMs;
  }

  #lower(rateBps: number): void {
    this.rateBps = Math.min(this.rateBps, Math.max(RATE_BPS_MIN, rateBps));
  }

  #raise(spanMs: number): void {
    this.rateBps = Math.min(this.#rateBpsMax, this.rateBps * 1.08 ** Math.min(5, spanMs / 1000));
  }
}
