// The time range that all charts show. It either follows the run or stays where the user has panned to.

export interface VisibleRange {
  readonly fromMs: number;
  readonly toMs: number;
}

const SPAN_MIN_MS = 10_000;

export class ChartWindow {
  /** Null shows the whole run. */
  spanMs: number | null = null;
  isFollowing = true;
  /** True while the user drags. Charts are then drawn at a lower resolution, and redrawn afterwards. */
  isDragging = false;
  #toMs = 0;
  #firstMs = 0;
  #lastMs = 0;
  readonly #listeners = new Set<() => void>();

  get range(): VisibleRange {
    const toMs = this.isFollowing ? this.#lastMs : this.#toMs;
    const fromMs = this.spanMs === null ? this.#firstMs : Math.max(this.#firstMs, toMs - this.spanMs);
    return { fromMs, toMs: Math.max(toMs, fromMs + SPAN_MIN_MS) };
  }

  /** The time of the newest point. */
  get lastMs(): number {
    return this.#lastMs;
  }

  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Notifies the listeners, which redraw the charts. */
  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Sets the time range for which data exists. */
  setDataRange(firstMs: number, lastMs: number): void {
    this.#firstMs = firstMs;
    this.#lastMs = Math.max(firstMs, lastMs);
    this.notify();
  }

  endDrag(): void {
    this.isDragging = false;
    this.notify();
  }

  show(spanMs: number | null): void {
    this.spanMs = spanMs;
    this.isFollowing = true;
    this.notify();
  }

  follow(): void {
    this.isFollowing = true;
    this.notify();
  }

  pan(byMs: number): void {
    const { fromMs, toMs } = this.range;
    const spanMs = toMs - fromMs;
    this.spanMs = spanMs;
    this.#toMs = Math.min(this.#lastMs, Math.max(this.#firstMs + Math.min(spanMs, this.#lastMs - this.#firstMs), toMs + byMs));
    this.isFollowing = this.#toMs >= this.#lastMs;
    this.notify();
  }

  /** A `factor` below 1 zooms in. The point at this fraction of the width stays fixed. */
  zoom(factor: number, anchorFraction = 1): void {
    const { fromMs, toMs } = this.range;
    const fullSpanMs = Math.max(SPAN_MIN_MS, this.#lastMs - this.#firstMs);
    const spanMs = Math.min(fullSpanMs, Math.max(SPAN_MIN_MS, (toMs - fromMs) * factor));
    const anchorMs = fromMs + (toMs - fromMs) * anchorFraction;
    this.spanMs = spanMs >= fullSpanMs ? null : spanMs;
    this.#toMs = Math.min(this.#lastMs, anchorMs + spanMs * (1 - anchorFraction));
    this.isFollowing = this.spanMs === null || this.#toMs >= this.#lastMs;
    this.notify();
  }
}
