// Describes what a listener has found, as the example of its error.

import { decibelsOf, formatDecibels, formatPercent, truncatedList } from '../../stats/units.ts';
import { MEETING_CODES } from '../media/marks/format.ts';
import type { MemberId } from './activity.ts';
import type { Finding } from './ledger.ts';
import type { Membership } from './types.ts';

const SPEAKERS_NAMED = 6;

function describeMeetingCode(code: number, meetingCount: number): string {
  if (code >= meetingCount) return 'a meeting of another run';
  return code + MEETING_CODES < meetingCount ? `another meeting, whose index is ${code} modulo ${MEETING_CODES}` : `meeting ${code}`;
}

export function describeFinding(
  { cause, speakers = [], likelySpeakers = [], value = 0, isSteady }: Finding,
  membership: Membership,
): string {
  const { id, meeting, meetingCount, nameOf } = membership;
  const listOf = (members: readonly MemberId[]): string =>
    truncatedList(members.map(nameOf), SPEAKERS_NAMED, (rest) => ` and ${rest} more`);
  const names = speakers.length === 0 ? 'the others' : listOf(speakers);
  const likely = likelySpeakers.length === 0 ? '' : `, and has missed the latest mark of ${listOf(likelySpeakers)}`;
  const predicates: Record<Finding['cause'], string> = {
    'audio-silent': 'receives only silence while other members talk',
    'meeting-unheard': 'receives sound, such as music or a menu, but hears no other member',
    'speaker-missing': `does not hear ${names}${likely}`,
    crosstalk: `hears ${describeMeetingCode(value, meetingCount)}`,
    'own-echo': 'hears itself',
    'audio-late': `hears ${names} ${Math.round(value)} ms late`,
    'audio-choppy': `hears ${names} with ${formatPercent(value)} of the audio missing`,
    'audio-quiet': `hears ${names} ${Math.round(value)} dB too quietly`,
    'audio-noisy': isSteady
      ? `receives a steady sound, such as hum, that is ${Math.round(decibelsOf(value))} dB louder than a speaker`
      : `hears ${names} with noise at ${formatDecibels(value)} relative to the marks`,
    'audio-clipped': `hears ${names} with ${formatPercent(value)} of the samples near full scale`,
  };
  return `meeting ${meeting}: ${nameOf(id)} ${predicates[cause]}`;
}
