// Applies client-side faults in one worker. It starts and ends them on its own timers, so that none outlasts its
// duration if the node hangs. It also determines which faults affect an endpoint, including one that starts during a
// fault.

import type { Clock, TimerEntry } from '../base/clock.ts';
import type { Impairment } from '../plan/impairment.ts';
import type { EndpointLife } from '../plan/plan-types.ts';
import { placesOf } from '../plan/trouble.ts';
import type { RunningLife } from './life.ts';
import type { TimedTrouble } from './protocol.ts';

export interface Troubles {
  readonly add: (trouble: TimedTrouble) => void;
  /** Ends a fault, or cancels one that has not begun. */
  readonly end: (id: string) => void;
  readonly impairmentsOf: (life: EndpointLife) => Impairment[];
}

export interface TroublesInit {
  readonly clock: Pick<Clock, 'at' | 'cancel'>;
  /** By group index. */
  readonly groupNames: readonly string[];
  readonly running: () => readonly Pick<RunningLife, 'life' | 'cut' | 'reimpair'>[];
}

interface Known {
  readonly meets: (life: EndpointLife) => boolean;
  /** Null until the fault begins. */
  impairment: Impairment | null;
  timer: TimerEntry;
}

export function createTroubles({ clock, groupNames, running }: TroublesInit): Troubles {
  const known = new Map<string, Known>();
  const met = ({ meets }: Known) => running().filter(({ life }) => meets(life));

  function begin({ id, what, untilMs }: TimedTrouble, trouble: Known): void {
    if (what === 'cut') {
      known.delete(id);
      for (const life of met(trouble)) life.cut();
      return;
    }
    trouble.impairment = what;
    trouble.timer = clock.at(untilMs, () => end(id));
    for (const life of met(trouble)) life.reimpair();
  }

  function end(id: string): void {
    const trouble = known.get(id);
    if (trouble === undefined) return;
    known.delete(id);
    clock.cancel(trouble.timer);
    if (trouble.impairment !== null) for (const life of met(trouble)) life.reimpair();
  }

  return {
    add(timed) {
      const { id, groups, share, seed, atMs } = timed;
      const places = groupNames.map((name, index) => (groups.includes(name) ? placesOf('fault', seed, index) : null));
      const trouble: Known = {
        meets: ({ groupIndex, endpointIndex }) => (places[groupIndex]?.(endpointIndex) ?? 1) < share,
        impairment: null,
        timer: clock.at(atMs, () => begin(timed, trouble)),
      };
      known.set(id, trouble);
    },
    end,
    impairmentsOf: (life) =>
      [...known.values()].flatMap(({ meets, impairment }) => (impairment !== null && meets(life) ? [impairment] : [])),
  };
}
