// An SFU room: who is in it, who of them publishes, and who speaks, by the levels that packets of sound carry (RFC 6464).
// What each member gets of the others is member.ts's part.

import type { Clock } from '../clock.ts';
import type { Member, MemberRoom } from './member.ts';

const LISTEN_MS = 300;
/** The speaker stays until another is so many times as loud: where all talk at once, it does not go back and forth. */
const SPEAKER_WEIGHT = 1.5;

export class Room implements MemberRoom {
  readonly members = new Set<Member>();
  readonly publishers = new Set<Member>();
  readonly #onEmpty: () => void;
  readonly #stopListening: () => void;
  #speaker: Member | null = null;

  constructor(clock: Clock, onEmpty: () => void) {
    this.#onEmpty = onEmpty;
    this.#stopListening = clock.every(LISTEN_MS, () => this.#listen());
  }

  entered(member: Member): void {
    const isPublisher = member.connection.inbound.length > 0;
    if (isPublisher) this.publishers.add(member);
    this.#update(isPublisher ? this.members : [member]);
    if (this.#speaker !== null) member.tell({ type: 'speaker', name: this.#speaker.name });
  }

  left(member: Member): void {
    this.members.delete(member);
    if (this.#speaker === member) this.#speaker = null;
    if (this.publishers.delete(member)) this.#update(this.members);
    if (this.members.size > 0) return;
    this.#stopListening();
    this.#onEmpty();
  }

  stop(): void {
    this.publishers.clear();
    for (const { connection } of this.members) connection.close('stopped');
  }

  #update(members: Iterable<Member>): void {
    const names = [...this.publishers].filter(({ connection }) => 'audio' in connection.feeds).map(({ name }) => name);
    for (const member of members) {
      member.tell({ type: 'talkers', names });
      member.update();
    }
  }

  #listen(): void {
    const before = this.#speaker;
    let speaker: Member | null = null;
    let loudest = 0;
    for (const each of this.publishers) {
      const loudness =
        each.connection.inbound.reduce((sum, inbound) => sum + inbound.takeLoudness(), 0) * (each === before ? SPEAKER_WEIGHT : 1);
      if (loudness <= loudest) continue;
      loudest = loudness;
      speaker = each;
    }
    this.#speaker = speaker;
    if (speaker !== null && speaker !== before) for (const member of this.members) member.tell({ type: 'speaker', name: speaker.name });
  }
}
