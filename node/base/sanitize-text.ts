// Sanitizes untrusted text for one line of terminal output. Names and error samples come from scenarios and targets,
// and an escape sequence in them must not alter the operator's screen. Also redacts secrets that were pasted into the
// wrong place.

/** C0 controls (including ESC), DEL, C1 controls, and bidirectional formatting characters. */
const CONTROL = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

export const sanitizeLine = (text: string): string => text.replace(/[\r\n\t]+/g, ' ').replace(CONTROL, '\ufffd');

/** Like `sanitizeLine`, but keeps tabs, and keeps each line break as a line feed. */
export const sanitizeText = (text: string): string =>
  text.replace(/\r\n?/g, '\n').replace(CONTROL, (found) => (found === '\n' || found === '\t' ? found : '\ufffd'));

/**
 * Redacts long base64 strings, because even a partial ticket contains the swarm key. They are recognized by mixed case
 * plus digits, so hex hashes stay visible.
 */
export const redactKeys = (text: string): string => text.replace(/(?=[\w-]*[A-Z])(?=[\w-]*[a-z])(?=[\w-]*\d)[\w-]{60,}/g, '...');

/** Writes the null byte that ends a STOMP frame as the specification does, so that the frame does not look like binary data. */
export const showStompTerminator = (text: string): string => text.replace(/^([A-Z]+\r?\n[^\0]*)\0[\r\n]*$/, '$1^@');
