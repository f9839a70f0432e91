// Parses and formats durations ('500ms', '10s', '1m30s', '1.5h', '2 minutes') as milliseconds. A bare number such as
// `over: 10` is rejected because its unit is ambiguous.

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: MINUTE_MS, h: HOUR_MS, d: 24 * HOUR_MS };

/** Longest accepted duration: one week. A longer one is probably a typo, and timers in some runtimes overflow at 24.8 days. */
export const DURATION_MS_MAX = 7 * unitMs.d!;

/** An amount and its unit. A comma followed by three digits may be a thousands separator, so it is not accepted as a decimal comma. */
const PART =
  /(\d+(?:\.\d+|,\d{1,2}(?!\d))?)\s*(ms|msecs?|milliseconds?|secs?|seconds?|mins?|minutes?|hrs?|hours?|days?|[smhd])(?![a-z])\s*/y;

/** Abbreviates a unit to its first letter, except for `ms`. */
const unitOf = (word: string): string => (/^(ms|milli)/.test(word) ? 'ms' : word.slice(0, 1));

/** Like `parseDuration`, without its upper limit. */
export function parseAnyDuration(text: string): number | null {
  const normalized = text.trim().toLowerCase();
  if (normalized === '' || normalized.length > 40) return null;
  let totalMs = 0;
  for (let at = 0; at < normalized.length; at = PART.lastIndex) {
    PART.lastIndex = at;
    const [, amount = '', unit = ''] = PART.exec(normalized) ?? [];
    if (unit === '') return null;
    totalMs += Number(amount.replace(',', '.')) * unitMs[unitOf(unit)]!;
  }
  return totalMs;
}

/** Returns milliseconds, or null if the text is not a duration or exceeds one week. */
export function parseDuration(text: string): number | null {
  const ms = parseAnyDuration(text);
  return ms !== null && ms <= DURATION_MS_MAX ? ms : null;
}

/** Returns the error message for text that is not a valid duration. */
export function durationErrorMessage(text: string): string {
  const [, major, minor] = /^\s*(\d+):(\d+)\s*$/.exec(text) ?? [];
  if (major !== undefined) return `${text.trim()} is ambiguous: write ${major}m${minor}s or ${major}h${minor}m`;
  if ((parseAnyDuration(text) ?? 0) > DURATION_MS_MAX) return `must be at most 7 days (168h), not ${text.trim()}`;
  return 'expected a duration such as 500ms, 2s or 1m30s';
}

/** The shortest usual spelling: 90500 -> '1m30.5s', 250 -> '250ms', 3600000 -> '1h'. */
export function formatDuration(ms: number): string {
  if (ms < 0) return `-${formatDuration(-ms)}`;
  if (ms === 0) return '0s';
  if (ms < 1000) return `${Number(ms.toFixed(ms < 10 ? 1 : 0))}ms`;
  let tenths = Math.round(ms / 100);
  const hours = Math.floor(tenths / 36_000);
  tenths -= hours * 36_000;
  const minutes = Math.floor(tenths / 600);
  tenths -= minutes * 600;
  const parts = [hours > 0 ? `${hours}h` : '', minutes > 0 ? `${minutes}m` : '', tenths > 0 ? `${tenths / 10}s` : ''];
  return parts.join('') || '0s';
}
