// H.239 floor control: the participant that started presenting last is the presenter. While there is one, the bridge
// holds the token toward every other H.323 participant and opens a content channel to it, which also displaces the
// previous presenter. The media hub forwards the packets.

import type { H323Call } from '../../protocols/h323/types.ts';
import type { TargetMeeting } from '../meetings.ts';

type Member = Pick<H323Call, 'setContent'>;

interface Floor {
  readonly members: Set<Member>;
  presenter: Member | null;
}

export class Floors {
  readonly #floors = new WeakMap<TargetMeeting, Floor>();

  enter(meeting: TargetMeeting, member: Member): void {
    const floor = this.#floors.getOrInsertComputed(meeting, () => ({ members: new Set(), presenter: null }));
    floor.members.add(member);
    if (floor.presenter !== null) member.setContent(true);
  }

  take(meeting: TargetMeeting, member: Member): void {
    const floor = this.#floors.get(meeting);
    if (floor === undefined) return;
    // When the presenter changes, only the previous presenter is not yet a viewer.
    const viewers = floor.presenter === null ? floor.members : [floor.presenter];
    floor.presenter = member;
    for (const viewer of viewers) if (viewer !== member) viewer.setContent(true);
  }

  release(meeting: TargetMeeting, member: Member): void {
    const floor = this.#floors.get(meeting);
    if (floor?.presenter !== member) return;
    floor.presenter = null;
    for (const viewer of floor.members) if (viewer !== member) viewer.setContent(false);
  }

  leave(meeting: TargetMeeting, member: Member): void {
    this.release(meeting, member);
    this.#floors.get(meeting)?.members.delete(member);
  }
}
