// Formats text as a CSV field (RFC 4180), quoted if necessary. Text that a spreadsheet would evaluate as a formula is
// escaped, because names and tags may come from the target's responses.

export function csvField(text: string): string {
  const safe = /^[=+@\t\r]|^-(?![\d.]+$)/.test(text) ? `'${text}` : text;
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
