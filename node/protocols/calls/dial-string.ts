// The timing of a string of DTMF digits, in which each comma is a pause.

/** Duration of a DTMF digit sent through signaling, including the pause after it. */
export const DTMF_DIGIT_MS = 250;
/** The pause for a comma, as in the dial strings of phones and modems. */
const DTMF_PAUSE_MS = 2_000;

export function splitAtPause(text: string): { digits: string; pauseMs: number; rest: string } {
  const [, digits = '', commas = '', rest = ''] = /^([^,]*)(,*)(.*)$/s.exec(text) ?? [];
  return { digits, pauseMs: commas.length * DTMF_PAUSE_MS, rest };
}
