// The advice on verified meetings. `speakers: optional` switches the verification of a group off, so it is advised only for a
// group that heard nobody. A group that nobody heard is declared muted, which leaves all listeners verified.

import { SPEAKER_GROUP_TAG, SPEAKERS_STREAM } from '../../../stats/metrics/meeting-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Declaration } from '../facts.ts';
import type { AdviceDraft } from './advice-draft.ts';
import { muteLine } from './advice-lines.ts';
import { AUDIO_STREAM, type Marks, marksOf } from './conversation.ts';
import type { MeasuredGroup } from './measures.ts';

const isUnheard = ({ heard, total }: Marks): boolean => total > 0 && heard === 0;

/** `groups` are all groups of the run. Returns the lines that belong to the muted ones. */
export function adviseOnMeetings(draft: AdviceDraft, groups: readonly MeasuredGroup[]): Declaration[] {
  const { account } = draft;
  const { aggregate, name: group } = account;
  const lost = draft.breaches().filter(({ subject }) => subject.stream === SPEAKERS_STREAM);
  if (lost.length === 0 || marksOf(aggregate, { group }).total === 0) return [];
  const marksFrom = ({ declared }: MeasuredGroup, tags = {}): Marks => marksOf(aggregate, { ...tags, [SPEAKER_GROUP_TAG]: declared.group });
  const { muted = [], audible = [] } = Object.groupBy(groups, (each) => (isUnheard(marksFrom(each)) ? 'muted' : 'audible'));
  const hasHeardSilence = account.errorCount(({ cause }) => cause === 'audio-silent') > 0;
  // If nobody was heard, any declaration would let a dead meeting pass.
  if (marksOf(aggregate, {}).heard === 0) {
    for (const stream of [SPEAKERS_STREAM, AUDIO_STREAM]) draft.settleStream(stream);
    return [];
  }
  const missed = muted.filter((each) => marksFrom(each, { group }).total > 0);
  const ofAudible = audible.map((each) => marksFrom(each, { group }));
  if (isUnheard({ heard: sum(ofAudible.map(({ heard }) => heard)), total: sum(ofAudible.map(({ total }) => total)) })) {
    if (hasHeardSilence) draft.declareStream(AUDIO_STREAM, 'optional');
    draft.declareStream(SPEAKERS_STREAM, 'optional');
    return [];
  }
  if (missed.length > 0) draft.settleStream(SPEAKERS_STREAM);
  // Silence is no fault while all the others are muted.
  if (missed.length > 0 && hasHeardSilence) draft.settleStream(AUDIO_STREAM);
  return missed.map(({ declared }) => muteLine(declared));
}
