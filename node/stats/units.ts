// Formats numbers for display, usually with three significant digits and a unit. All outputs and the verdict's messages
// share these functions.

import type { MetricUnit } from './stats-types.ts';

/** 1234567 -> '1,234,567'. */
export function formatCount(value: number): string {
  const rounded = Math.round(value);
  return rounded.toString().replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}

/** 1 group, 2 groups. */
export const plural = (count: number, noun: string): string => `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;

/**
 * Formats a truncated list such as `a, b and 3 more`. `more` formats the number of omitted items. `count` is the total
 * number of items, if `texts` holds only some of them.
 */
export const truncatedList = (
  texts: readonly string[],
  shown: number,
  more = (rest: number): string => ` and ${rest} more`,
  count = texts.length,
): string => `${texts.slice(0, shown).join(', ')}${count > shown ? more(count - shown) : ''}`;

/** Three significant figures without an exponent: 0.123, 1.23, 12.3, 123, 1,234. */
export function formatNumber(value: number): string {
  const size = Math.abs(value);
  if (size >= 100 || Number.isInteger(value)) return formatCount(value);
  return value.toFixed(size >= 10 ? 1 : size >= 1 ? 2 : 3);
}

/** Formats a number with an SI prefix, for chart axes and live tiles: 2.5, 9999, 12.3 k, 1.23 M. */
export function formatCompact(value: number): string {
  const size = Math.abs(value);
  const [divisor, prefix] = size >= 1e9 ? [1e9, ' G'] : size >= 1e6 ? [1e6, ' M'] : size >= 1e4 ? [1e3, ' k'] : [1, ''];
  const scaled = size / divisor;
  return `${Number((value / divisor).toFixed(scaled >= 100 ? 0 : scaled >= 10 ? 1 : 2))}${prefix}`;
}

/** Formats a rate per second: no decimals from 10 up, one below 10, and two below 1. */
export function formatRate(perS: number): string {
  const digits = perS >= 9.95 ? 0 : perS >= 0.995 ? 1 : 2;
  return digits === 0 ? formatCount(perS) : perS.toFixed(digits).replace(/\.?0+$/, '');
}

/** Formats milliseconds in a suitable unit: 0.250 ms, 12.3 ms, 1.23 s, 2 m 05 s. */
export function formatMs(ms: number): string {
  const size = Math.abs(ms);
  if (size === 0) return '0 ms';
  // Trailing zeros are kept (30.0), so that the decimal points line up in a column.
  if (size < 999.5) return `${ms.toFixed(size >= 99.95 ? 0 : size >= 9.995 ? 1 : size >= 0.9995 ? 2 : 3)} ms`;
  if (size < 59_995) return `${(ms / 1000).toFixed(size < 9_995 ? 2 : 1)} s`;
  return formatElapsed(ms);
}

/** Formats a duration: 32 s, 2 m 05 s, 1 h 02 m. */
export function formatElapsed(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const pad = (value: number): string => value.toString().padStart(2, '0');
  if (seconds < 3600) return `${Math.floor(seconds / 60)} m ${pad(seconds % 60)} s`;
  return `${Math.floor(seconds / 3600)} h ${pad(Math.floor(seconds / 60) % 60)} m`;
}

/** Formats a time as 00:32, 12:05 or 1:02:03. The width rarely changes, which suits lines that are redrawn. */
export function formatClock(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const pad = (value: number): string => value.toString().padStart(2, '0');
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${pad(minutes)}:${pad(seconds % 60)}` : `${Math.floor(minutes / 60)}:${pad(minutes % 60)}:${pad(seconds % 60)}`;
}

/** A time relative to the start of the load, rounded to the second: 02:05, or −00:04 before the start. */
export const formatOffset = (ms: number): string => `${ms <= -500 ? '−' : ''}${formatClock(Math.abs(ms) + 500)}`;

/** The size of a relative change in percent, without sign or unit: 0.053 -> '5.3', 29 -> '2,900'. */
export const formatChangePercent = (ratio: number): string => (ratio * 100 < 10 ? (ratio * 100).toFixed(1) : formatCount(ratio * 100));

/** Formats a ratio from 0 to 1 as a percentage. A value that is not exactly 0 or 100 % is never rounded to either. */
export function formatPercent(ratio: number): string {
  const percent = ratio * 100;
  if (percent === 0 || percent === 100) return `${percent} %`;
  if (percent > 0 && percent < 0.01) return '<0.01 %';
  if (percent < 100 && percent > 99.99) return '>99.99 %';
  const digits = percent < 1 || percent > 99 ? 2 : 1;
  return `${percent.toFixed(digits)} %`;
}

/** The unit of `memoryMb` in the generator's health data. */
export const BYTES_PER_MB = 1e6;

export function formatBytes(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = 0;
  while (Math.abs(value) >= 999.5 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return `${unit === 0 ? formatCount(value) : formatNumber(value)} ${units[unit]}`;
}

/** Converts a ratio of amplitudes. The floor of -96 dB is the range of 16-bit audio. */
export const decibelsOf = (ratio: number): number => Math.max(-96, 20 * Math.log10(ratio));
export const formatDecibels = (ratio: number): string => `${Math.round(decibelsOf(ratio))} dB`;

/** Formats dollars with two decimals, or four below ten cents so that a small run does not appear to be free. */
export const formatUsd = (usd: number): string => `${usd.toFixed(usd !== 0 && Math.abs(usd) < 0.1 ? 4 : 2)} USD`;

/** The scale factor and the suffix are those of the base unit, for values that need all their digits. */
const UNITS: Readonly<Record<MetricUnit, { format: (value: number) => string; perUnit: number; suffix: string }>> = {
  ms: { format: formatMs, perUnit: 1, suffix: ' ms' },
  bytes: { format: formatBytes, perUnit: 1, suffix: ' B' },
  percent: { format: formatPercent, perUnit: 100, suffix: ' %' },
  bps: { format: (bps) => `${formatBytes(bps).replace('B', 'bit')}/s`, perUnit: 1, suffix: ' bit/s' },
  mos: { format: (score) => score.toFixed(2), perUnit: 1, suffix: '' },
  usd: { format: formatUsd, perUnit: 1, suffix: ' USD' },
  count: { format: formatNumber, perUnit: 1, suffix: '' },
};

/** Formats a metric value with its unit. A `percent` value is a ratio from 0 to 1. */
export const formatValue = (value: number, unit: MetricUnit): string => UNITS[unit].format(value);

/** Formats a value that `formatValue` would round away, such as 0.0015 or 2e-6 ms. Returns null for any other value. */
export function formatTiny(value: number, unit: MetricUnit): string | null {
  const { perUnit, suffix } = UNITS[unit];
  const plain = Number((value * perUnit).toPrecision(3));
  if (plain === 0 || Math.abs(plain) >= 0.01) return null;
  return `${Math.abs(plain) < 1e-4 ? plain.toExponential() : plain}${suffix}`;
}

const DIGITS_MAX = 9;
/** Normalizes the number in a text, so that 1 %, 1.0 % and 1.00 % compare as equal. */
const normalizeNumber = (text: string): string => text.replace(/^-?[\d,.]+/, (number) => `${Number(number.replaceAll(',', ''))}`);

/**
 * Formats a value that is compared with a limit. If it would look equal to the limit, digits are added until the
 * difference shows: 1.004 % against a limit of 1 %.
 */
export function formatMeasured(value: number, limit: number, unit: MetricUnit): string {
  const text = formatValue(value, unit);
  if (value === limit || normalizeNumber(text) !== normalizeNumber(formatValue(limit, unit))) return text;
  const { perUnit, suffix } = UNITS[unit];
  for (let digits = 0; digits <= DIGITS_MAX; digits++) {
    const [whole = '', fraction] = (value * perUnit).toFixed(digits).split('.');
    if (Number((value * perUnit).toFixed(digits)) === Number((limit * perUnit).toFixed(digits))) continue;
    return `${whole.replace(/\B(?=(\d{3})+$)/g, ',')}${fraction === undefined ? '' : `.${fraction}`}${suffix}`;
  }
  return text;
}

/** Formats millicores as cores, without a unit: 1.50. */
export const formatCores = (millicores: number): string => (millicores / 1000).toFixed(2);
