// Decodes percent-encoded UTF-8 (RFC 3986, section 2.1) in text that may also contain other percent signs.

/** A plus sign and malformed escapes stay as they are. */
export const percentDecode = (text: string): string => text.replace(/(?:%[\da-f]{2})+/gi, decodeOrKeep);

function decodeOrKeep(escapes: string): string {
  try {
    return decodeURIComponent(escapes);
  } catch {
    return escapes;
  }
}
