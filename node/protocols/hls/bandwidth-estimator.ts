// Estimates a viewer's bandwidth for ABR, as hls.js does: the lower of a fast and a slow exponentially weighted moving
// average of download throughput. The estimate therefore falls quickly and rises slowly. The half-lives and initial
// values are those of hls.js 1.7, so that the same renditions are selected.

const FAST_HALF_LIFE_S = 3;
const SLOW_HALF_LIFE_S = 9;
const FIRST_BYTE_MS_ASSUMED = 100;
const WEIGHT_MIN = 0.001;
/** Very short downloads give imprecise throughput samples. */
const LOAD_MS_MIN = 50;

/** Of the times that a measurement allows, returns the one nearest to the expected time. */
const nearestMs = (expectedMs: number, measuredMs: number, uncertaintyMs: number): number =>
  Math.min(measuredMs, Math.max(expectedMs, measuredMs - uncertaintyMs));

class MovingAverage {
  readonly #decayPerWeight: number;
  #sum = 0;
  weight = 0;

  constructor(halfLife: number) {
    this.#decayPerWeight = 0.5 ** (1 / halfLife);
  }

  add(weight: number, value: number): void {
    const decay = this.#decayPerWeight ** weight;
    this.#sum = value * (1 - decay) + decay * this.#sum;
    this.weight += weight;
  }

  get value(): number {
    return this.#sum / (1 - this.#decayPerWeight ** this.weight);
  }
}

export class BandwidthEstimator {
  #fast = new MovingAverage(FAST_HALF_LIFE_S);
  #slow = new MovingAverage(SLOW_HALF_LIFE_S);
  #firstByte = new MovingAverage(SLOW_HALF_LIFE_S);
  #assumedBps: number;

  constructor(assumedBps: number) {
    this.#assumedBps = assumedBps;
  }

  /** Adds a download, with its time to first byte and its total duration. Slowness that the generator can explain lowers no estimate. */
  add(bytes: number, measuredFirstByteMs: number, totalMs: number, uncertaintyMs = 0): void {
    const firstByteMs = nearestMs(this.firstByteMs, measuredFirstByteMs, uncertaintyMs);
    const seconds = firstByteMs / 1000;
    this.#firstByte.add(Math.SQRT2 * Math.exp(-(seconds ** 2) / 2), Math.max(5, firstByteMs));
    if (bytes <= 0) return;
    const measuredLoadMs = totalMs - Math.min(firstByteMs, this.firstByteMs);
    const loadMs = nearestMs((8000 * bytes) / this.bps, measuredLoadMs, uncertaintyMs);
    const loadS = Math.max(loadMs, Math.min(LOAD_MS_MIN, bytes / 100_000)) / 1000;
    this.#fast.add(loadS, (8 * bytes) / loadS);
    this.#slow.add(loadS, (8 * bytes) / loadS);
  }

  /** Discards the throughput history and starts from a new estimate. */
  restart(assumedBps: number): void {
    this.#fast = new MovingAverage(FAST_HALF_LIFE_S);
    this.#slow = new MovingAverage(SLOW_HALF_LIFE_S);
    this.#assumedBps = assumedBps;
  }

  get canEstimate(): boolean {
    return this.#fast.weight >= WEIGHT_MIN;
  }

  get bps(): number {
    return this.canEstimate ? Math.min(this.#fast.value, this.#slow.value) : this.#assumedBps;
  }

  get firstByteMs(): number {
    return this.#firstByte.weight >= WEIGHT_MIN ? this.#firstByte.value : FIRST_BYTE_MS_ASSUMED;
  }
}
