// An SFU room: its members, its publishers, and the active speaker, which is determined from the audio levels in RTP
// packets (RFC 6464). member.ts decides which streams each member receives.

import type { TargetClock } from '../clock.ts';
import type { SfuMember } from './member.ts';

const SPEAKER_INTERVAL_MS = 300;
/**
 * Hysteresis: another member must be this many times louder to become the speaker, so that the speaker does not flip
 * when all talk at once.
 */
const SPEAKER_WEIGHT = 1.5;

export class SfuRoom {
  readonly members = new Set<SfuMember>();
  /** Members whose media is available, in order of arrival. */
  readonly publishers = new Set<SfuMember>();
  readonly #onEmpty: () => void;
  readonly #stopSpeakerDetection: () => void;
  #speaker: SfuMember | null = null;

  constructor(clock: TargetClock, onEmpty: () => void) {
    this.#onEmpty = onEmpty;
    this.#stopSpeakerDetection = clock.every(SPEAKER_INTERVAL_MS, () => this.#detectSpeaker());
  }

  entered(member: SfuMember): void {
    const isPublisher = member.connection.inbound.length > 0;
    if (isPublisher) this.publishers.add(member);
    this.#update(isPublisher ? this.members : [member]);
    if (this.#speaker !== null) member.notify({ type: 'speaker', name: this.#speaker.name });
  }

  left(member: SfuMember): void {
    this.members.delete(member);
    if (this.#speaker === member) this.#speaker = null;
    if (this.publishers.delete(member)) this.#update(this.members);
    if (this.members.size > 0) return;
    this.#stopSpeakerDetection();
    this.#onEmpty();
  }

  stop(): void {
    this.publishers.clear();
    for (const { connection } of this.members) connection.close('stopped');
  }

  #update(members: Iterable<SfuMember>): void {
    const names = [...this.publishers].filter(({ connection }) => 'audio' in connection.feeds).map(({ name }) => name);
    for (const member of members) {
      member.notify({ type: 'talkers', names });
      member.update();
    }
  }

  #detectSpeaker(): void {
    const previousSpeaker = this.#speaker;
    let speaker: SfuMember | null = null;
    let loudest = 0;
    for (const each of this.publishers) {
      const loudness =
        each.connection.inbound.reduce((sum, inbound) => sum + inbound.takeLoudness(), 0) * (each === previousSpeaker ? SPEAKER_WEIGHT : 1);
      if (loudness <= loudest) continue;
      loudest = loudness;
      speaker = each;
    }
    this.#speaker = speaker;
    if (speaker !== null && speaker !== previousSpeaker)
      for (const member of this.members) member.notify({ type: 'speaker', name: speaker.name });
  }
}
