// Prepares untrusted text for a web page. Control characters and bidirectional overrides are made visible, so that a name
// cannot reverse the text next to it.

/**
 * Matches invisible characters, bidirectional controls, line separators and lone surrogates, which are shown as code
 * points. The emoji variation selector is excluded.
 */
const invisible = /(?!\ufe0f)[\p{Default_Ignorable_Code_Point}\p{Surrogate}\u2028-\u202e\u2066-\u2069\u061c\ufff9-\ufffb\u2800\u00ad]/gu;
const control = /[\u0000-\u001f\u007f-\u009f]/g;
/** Matches more combining marks on one letter than any script uses. They would overlap the lines above. */
const stackedMarks = /(\p{Mark}{4})(\p{Mark}+)/gu;

/** Default length limit, so that a name of a megabyte cannot fill the page. */
export const DISPLAY_LENGTH_MAX = 300;

/** Makes untrusted text safe to display: ESC becomes ␛, a newline ␊, and so on. Text beyond `max` characters is replaced by its length. */
export function displayText(text: string, max = DISPLAY_LENGTH_MAX): string {
  const truncated = truncateText(text, max);
  const visible = (truncated ?? text)
    .replace(control, (character) => {
      const code = character.charCodeAt(0);
      return code < 0x20 ? String.fromCharCode(0x2400 + code) : code === 0x7f ? '␡' : `⟨${code.toString(16)}⟩`;
    })
    .replace(invisible, (character) => `⟨${(character.codePointAt(0) ?? 0).toString(16)}⟩`)
    .replace(stackedMarks, (_all, marks: string, extraMarks: string) => `${marks}⟨${[...extraMarks].length} marks⟩`);
  return truncated === null ? visible : `${visible}… (${text.length - truncated.length} more)`;
}

/** Truncates text to at most `max` characters without splitting a code point. Returns null if the text fits. */
export function truncateText(text: string, max: number): string | null {
  if (text.length <= max) return null;
  const end = /[\ud800-\udbff]/.test(text[max - 1] ?? '') ? max - 1 : max;
  return text.slice(0, end);
}
