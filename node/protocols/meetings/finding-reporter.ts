// Reports a listener's findings as errors, together with the members that they are about. An error is reported as soon as one
// speaker is certain, and its example is built a few seconds later, so the list follows the finding for as long as it lasts.

import type { Culprit } from '../../base/trace/session-history.ts';
import { decibelsOf, formatDecibels, formatPercent, truncatedList } from '../../stats/units.ts';
import { MEETING_CODES } from '../media/marks/format.ts';
import type { MemberId } from './activity.ts';
import type { Finding } from './ledger.ts';
import type { Membership } from './types.ts';

/** An example shows no more. */
export const CULPRITS_MAX = 10;
const SPEAKERS_NAMED = 6;

function describeMeetingCode(code: number, meetingCount: number): string {
  if (code >= meetingCount) return 'a meeting of another run';
  return code + MEETING_CODES < meetingCount ? `another meeting, whose index is ${code} modulo ${MEETING_CODES}` : `meeting ${code}`;
}

function describeFinding({ cause, speakers = [], likelySpeakers = [], value = 0, isSteady }: Finding, membership: Membership): string {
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

export function culpritOf(member: MemberId, { nameOf, identifierOf }: Membership): Culprit {
  const identifier = identifierOf?.(member);
  return { name: nameOf(member), ...(identifier && { identifier }) };
}

type Culprits = Map<MemberId, { readonly culprit: Culprit; readonly isCertain: boolean }>;

export class FindingReporter {
  readonly #membership: Membership;
  /** Of the latest error with each cause. Most listeners never have one. */
  #culprits: Map<Finding['cause'], Culprits> | undefined;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  begin(finding: Finding): void {
    const culprits: Culprits = new Map();
    this.#culprits ??= new Map();
    this.#culprits.set(finding.cause, culprits);
    this.update(finding);
    const list = (): Culprit[] => Array.from(culprits.values(), ({ culprit }) => culprit);
    this.#membership.session.failWithCulprits(finding.cause, describeFinding(finding, this.#membership), list);
  }

  update({ cause, speakers = [], likelySpeakers = [] }: Finding): void {
    const culprits = this.#culprits?.get(cause);
    if (culprits === undefined) return;
    for (const [member, { isCertain }] of culprits) if (!isCertain) culprits.delete(member);
    for (const member of [...speakers, ...likelySpeakers]) {
      const known = culprits.get(member);
      if (known === undefined ? culprits.size === CULPRITS_MAX : known.culprit.identifier !== undefined) continue;
      const culprit = culpritOf(member, this.#membership);
      culprits.set(member, { culprit, isCertain: known !== undefined || speakers.includes(member) });
    }
  }
}
