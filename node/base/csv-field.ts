// Formats text as a CSV field (RFC 4180), quoted if necessary. Text that a spreadsheet would evaluate as a formula is
// escaped and control characters are replaced, because names and tags may come from the target's responses.

import { sanitizeLine } from './sanitize-text.ts';

export function csvField(text: string): string {
  const safe = sanitizeLine(/^[=+@\t\r]|^-(?![\d.]+$)/.test(text) ? `'${text}` : text);
  return /[",]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
