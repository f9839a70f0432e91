// Estimates speech quality from receiver statistics with the E-model of ITU-T G.107 (06/2015, narrowband), as a rating
// R from 0 to 100 and a mean opinion score (MOS). Loss enters through the codec's Ie and Bpl (ITU-T G.113, Appendix I)
// and delay through Id; all other parameters have their defaults, so a clean G.711 call has R = 93.2 and MOS 4.41. Only
// network delay counts, because coding and packetization delay belong to the terminals. Jitter enters through an
// assumed playout buffer (`playoutOf`), and no audio is analyzed.

export interface QualityInput {
  /** SDP codec name, case-insensitive. */
  readonly codec: string;
  /** Fraction of packets that were lost or arrived too late to use, from 0 to 1. */
  readonly lossRatio: number;
  /** Mean loss burst length relative to random loss (G.107, 3.5). 1, the default, is random, and higher is bursty. */
  readonly burstRatio?: number;
  /** One-way network delay in ms. Use half the round-trip time if nothing else is known. */
  readonly oneWayDelayMs: number;
  /** Interarrival jitter in ms (RFC 3550, A.8). */
  readonly jitterMs: number;
}

/** Corrects what the packets of an audio stream suggest with what is known about their content. Null means that nothing is known yet. */
export interface AudioJudge {
  usableRatio(ratio: number | null): number | null;
  mosOf(input: QualityInput): number | null;
}

export const PACKETS_ONLY: AudioJudge = { usableRatio: (ratio) => ratio, mosOf };

interface Impairment {
  /** Equipment impairment factor without loss. */
  readonly ie: number;
  /** Packet-loss robustness factor. */
  readonly bpl: number;
}

/**
 * G.711 with the loss concealment of its Appendix I, which current receivers use. Without concealment (Bpl 4.3), 1%
 * loss costs 18 points instead of 4.
 */
const G711_CONCEALED: Impairment = { ie: 0, bpl: 25.1 };

const IMPAIRMENTS: ReadonlyMap<string, Impairment> = new Map([
  ['PCMU', G711_CONCEALED],
  ['PCMA', G711_CONCEALED],
  ['G729', { ie: 11, bpl: 19 }],
  // No narrowband value is published. At 24 kbit/s and above, Opus is transparent on that scale and conceals loss at
  // least as well as G.711.
  ['OPUS', G711_CONCEALED],
]);

/**
 * Noise at the 0 dBr point, basic signal-to-noise ratio and simultaneous impairments for the defaults of G.107, table 2
 * (equations 7-3, 7-2, 7-8).
 */
const NO = -61.179214;
const RO = 94.768822;
const IS = 1.413568;
/** Defaults of Table 2, in dB: receive loudness rating, talker echo loudness rating, weighted echo path loss. */
const RLR = 2;
const TELR = 65;
const WEPL = 110;
/** Minimum perceivable delay in ms (mT). The sensitivity sT = 1 is included in the exponent 6. */
const PERCEIVABLE_DELAY_MS = 100;

/** Computes Id (G.107, 7.4) for a one-way delay with the default echo losses: talker echo + listener echo + absolute delay. */
export function delayImpairment(ms: number): number {
  const terv = TELR - 40 * Math.log10((1 + ms / 10) / (1 + ms / 150)) + 6 * Math.exp(-0.3 * ms * ms);
  const talkerEcho = (-1.5 * (NO - RLR) - (80 + 2.5 * (terv - 14))) / 2;
  const idte = ms < 1 ? 0 : (talkerEcho + Math.sqrt(talkerEcho * talkerEcho + 100) - 1) * (1 - Math.exp(-ms));
  const listenerEcho = (RO - 10.5 * (WEPL + 7) * (2 * ms + 1) ** -0.25) / 2;
  const idle = listenerEcho + Math.sqrt(listenerEcho * listenerEcho + 169);
  return idte + idle + absoluteDelay(ms);
}

function absoluteDelay(ms: number): number {
  if (ms <= PERCEIVABLE_DELAY_MS) return 0;
  const x = Math.log2(ms / PERCEIVABLE_DELAY_MS);
  return 25 * ((1 + x ** 6) ** (1 / 6) - 3 * (1 + (x / 3) ** 6) ** (1 / 6) + 2);
}

/** Ie,eff of G.107, 7.5. */
export function lossImpairment({ ie, bpl }: Impairment, lossRatio: number, burstRatio: number): number {
  const ppl = lossRatio * 100;
  return ppl === 0 ? ie : ie + ((95 - ie) * ppl) / (ppl / burstRatio + bpl);
}

/** No terminal buffers more than this, because conversation would break down first. */
export const PLAYOUT_MS_MAX = 200;
/** A stream gets one score for each such interval. */
export const QUALITY_INTERVAL_MS = 5_000;

/**
 * Models an adaptive playout buffer with a depth of four mean delay deviations (Ramjee et al., 1994). RFC 3550 jitter
 * is a mean of differences, and so equals sqrt(2) deviations. The buffer adds its depth to the delay. It stops growing
 * at 200 ms, and packets that are then late (assuming exponential tails) count as lost.
 */
export function playoutOf(jitterMs: number): { readonly delayMs: number; readonly lateRatio: number } {
  const deviationMs = jitterMs / Math.SQRT2;
  const delayMs = 4 * deviationMs;
  if (delayMs <= PLAYOUT_MS_MAX) return { delayMs, lateRatio: 0 };
  return { delayMs: PLAYOUT_MS_MAX, lateRatio: (Math.exp(-PLAYOUT_MS_MAX / deviationMs) - Math.exp(-4)) / 2 };
}

/** Returns the rating R, at least 0, or null for a codec with unknown impairment. */
export function rFactorOf(input: QualityInput): number | null {
  const impairment = IMPAIRMENTS.get(input.codec.toUpperCase());
  if (impairment === undefined) return null;
  const { delayMs, lateRatio } = playoutOf(input.jitterMs);
  const lossRatio = Math.min(1, input.lossRatio + (1 - input.lossRatio) * lateRatio);
  const id = delayImpairment(input.oneWayDelayMs + delayMs);
  return Math.max(0, RO - IS - id - lossImpairment(impairment, lossRatio, input.burstRatio ?? 1));
}

/** Converts a rating to an estimated mean opinion score (MOS-CQE) from 1 to 4.5 (G.107, Annex B). */
export function mosOfRFactor(r: number): number {
  if (r >= 100) return 4.5;
  // The cubic dips below 1 between 0 and 6.5.
  return r <= 0 ? 1 : Math.max(1, 1 + 0.035 * r + r * (r - 60) * (100 - r) * 7e-6);
}

/** Returns a stream's mean opinion score, or null for a codec with unknown impairment. */
export function mosOf(input: QualityInput): number | null {
  const r = rFactorOf(input);
  return r === null ? null : mosOfRFactor(r);
}

/**
 * Returns the lowest score, for an interval of total loss. Null if `mosOf` is, because outages would otherwise be the
 * codec's only scores.
 */
export const outageMos = (codec: string): number | null => (IMPAIRMENTS.has(codec.toUpperCase()) ? 1 : null);
