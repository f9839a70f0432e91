// Describes what a listener has found, as the example of its error.

import { formatPercent, truncatedList } from '../../stats/units.ts';
import { MEETING_CODES } from '../media/marks/format.ts';
import type { Finding } from './ledger.ts';
import type { Membership } from './types.ts';

const SPEAKERS_NAMED = 3;

function describeMeetingCode(code: number, meetingCount: number): string {
  if (code >= meetingCount) return 'a meeting of another run';
  return code + MEETING_CODES < meetingCount ? `another meeting, whose index is ${code} modulo ${MEETING_CODES}` : `meeting ${code}`;
}

export function describeFinding({ cause, speakers = [], value = 0 }: Finding, membership: Membership): string {
  const { id, meeting, meetingCount, nameOf } = membership;
  const names = speakers.length === 0 ? 'the others' : truncatedList(speakers.map(nameOf), SPEAKERS_NAMED, (rest) => ` and ${rest} more`);
  const predicates: Record<Finding['cause'], string> = {
    'audio-silent': 'receives only silence while other members talk',
    'meeting-unheard': 'receives sound, such as music or a menu, but hears no other member',
    'speaker-missing': `does not hear ${names}`,
    crosstalk: `hears ${describeMeetingCode(value, meetingCount)}`,
    'own-echo': 'hears itself',
    'audio-late': `hears ${names} ${Math.round(value)} ms late`,
    'audio-choppy': `hears ${names} with ${formatPercent(value)} of the audio missing`,
  };
  return `meeting ${meeting}: ${nameOf(id)} ${predicates[cause]}`;
}
