// Derives from the reports of a period whose video a viewer can expect, and who else may have taken up its places.

import { ACTIVITY, type MemberId } from './activity.ts';
import { SLOT_MS } from './schedule.ts';
import type { Membership } from './types.ts';

/** In milliseconds from the start of the run. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface VideoRoster extends Period {
  /** The other members whose video was identifiable all the time. */
  readonly expected: MemberId[];
  /** The other members that may have sent any video. */
  readonly cameras: MemberId[];
  /** The numbers of those, and of all publishers, that are not expected. Both include members that send no reports. */
  readonly unexpectedCameras: number;
  readonly unexpectedPublishers: number;
}

export const lastSlotOf = ({ toMs }: Period): number => Math.ceil(toMs / SLOT_MS) - 1;

export function videoRosterOf(membership: Membership, period: Period, identity: 'stampsVideo' | 'marksVideo'): VideoRoster {
  const { id, slotAt, unreportedPublishers } = membership;
  // What arrives at the start of the period was sent before it.
  const firstSlot = Math.floor(period.fromMs / SLOT_MS) - 1;
  const slots = Array.from({ length: lastSlotOf(period) - firstSlot + 1 }, (_, index) => slotAt(firstSlot + index));
  const everyCamera = new Set<MemberId>();
  for (const slot of slots) for (const member of slot.cameras.keys()) everyCamera.add(member);
  const cameras = [...everyCamera].filter((member) => member !== id);
  const expected = cameras.filter((member) => slots.every((slot) => (slot.cameras.get(member) ?? 0) & ACTIVITY[identity]));
  const otherPublishers = Math.max(...slots.map(({ publishers }) => publishers.length - Number(publishers.includes(id))));
  return {
    fromMs: period.fromMs,
    toMs: period.toMs,
    expected,
    cameras,
    unexpectedCameras: cameras.length - expected.length + unreportedPublishers,
    unexpectedPublishers: otherPublishers - expected.length + unreportedPublishers,
  };
}
