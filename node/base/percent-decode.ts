// Decodes percent-encoded UTF-8 (RFC 3986, section 2.1) in text that may also contain other percent signs.

/** A plus sign and malformed escapes stay as they are. */
export const percentDecode = (text: string): string => text.replace(/(?:%[\da-f]{2})+/gi, decodeOrKeep);

/** Returns the whole text unchanged if one of its escapes is malformed. */
export function decodeOrKeep(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
