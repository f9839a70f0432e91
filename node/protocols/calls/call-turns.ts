// Lets a caller talk only in its turns. Turns are counted from the start of the run and rotate through the members of the
// meeting, so callers on different nodes agree. Without a meeting, each caller draws its turns at random.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import type { MeetingMember } from '../meetings/member.ts';
import { SLOT_MS } from '../meetings/schedule.ts';

export interface CallTurnsInit {
  readonly every: number;
  readonly percentage: number;
  readonly clock: Clock;
  readonly context: Pick<EndpointContext, 'runStartMs' | 'rng'>;
  readonly member: Pick<MeetingMember, 'hasTurn'> | null;
  readonly setTalking: (isTalking: boolean) => void;
}

/** Returns a function that ends the turns. */
export function takeTurns({ every, percentage, clock, context, member, setTalking }: CallTurnsInit): () => void {
  let timer = clock.at(clock.nowMs(), () => update(clock.nowMs() - context.runStartMs));
  const update = (elapsedMs: number): void => {
    const turn = Math.floor(elapsedMs / every);
    setTalking(member?.hasTurn(turn) ?? context.rng.float() < percentage);
    // Members can join and leave within a turn.
    const nextMs = Math.min(Math.ceil((turn + 1) * every), member === null ? Number.POSITIVE_INFINITY : elapsedMs + SLOT_MS);
    timer = clock.at(context.runStartMs + nextMs, () => update(Math.max(nextMs, clock.nowMs() - context.runStartMs)));
  };
  return () => clock.cancel(timer);
}
