// Text as a field of comma-separated values (RFC 4180), quoted where needed. What a spreadsheet would take for a formula
// stays text: names and tags may come from the target's answers.

export function csvField(text: string): string {
  const safe = /^[=+@\t\r]|^-(?![\d.]+$)/.test(text) ? `'${text}` : text;
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
