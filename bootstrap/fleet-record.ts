// What there is to know of a fleet: its parts, where its machines may be, who pays for them there, and what came of the
// launch. The record of it is on disk before the first call to a vendor (launch-journal.ts), so that somebody else can
// end everything. What is done with it is fleet.ts (launching) and fleet-ending.ts.

import type { Cloud, Instance, LaunchOrder } from './cloud.ts';

export interface FleetPart {
  /** As in `--on`. */
  readonly cloud: string;
  readonly order: LaunchOrder;
}

/** Where machines of a run may be. */
export interface FleetPlace {
  readonly cloud: string;
  readonly region: string;
  /** Who pays for them, as the vendor calls it (Cloud.account). Left out: nobody does, or the vendor did not tell. */
  readonly account?: string;
}

export interface FleetMachine extends Pick<FleetPlace, 'cloud' | 'region'> {
  readonly id: string;
}

export interface Launched {
  /** When the last vendor had answered. */
  readonly wallMs: number;
  readonly machines: readonly FleetMachine[];
  /** An answer was lost: there may be machines that nobody knows of. */
  readonly isUnclear?: boolean;
}

/** What must be on disk before the first call: enough to find and end everything. */
export interface FleetRecord {
  readonly runId: string;
  readonly expiresWallMs: number;
  readonly places: readonly FleetPlace[];
  /** The swarm elects another coordinator and goes on when its launcher dies. */
  readonly outlivesLauncher?: boolean;
  /** Left out: the launcher died before all vendors had answered, or the record is of a release that did not tell. */
  readonly launched?: Launched;
}

export interface FleetJournal {
  /** Returns when it is on disk; throws when it cannot be written: then nothing is launched. */
  write(record: FleetRecord): void;
  /** Nothing of the run is left at any vendor. */
  forget(runId: string): void;
}

export interface FleetComponents {
  /** By the name in FleetPart. */
  readonly clouds: ReadonlyMap<string, Cloud>;
  readonly journal: FleetJournal;
  readonly sleep: (ms: number) => Promise<void>;
  readonly wallNowMs: () => number;
  /** Hears a sentence for people now and then, while something takes long. */
  readonly say?: (sentence: string) => void;
}

export function recordOf(parts: readonly FleetPart[]): FleetRecord {
  const [first] = parts;
  if (first === undefined) throw new Error('a fleet has at least one part');
  const places = new Map(parts.map(({ cloud, order: { region } }) => [`${cloud}:${region}`, { cloud, region }]));
  const expiresWallMs = Math.max(...parts.map(({ order }) => order.expiresWallMs));
  return { runId: first.order.runId, expiresWallMs, places: [...places.values()] };
}

export const isAlive = ({ state }: Instance): boolean => state === 'pending' || state === 'running';

export function cloudOf({ clouds }: Pick<FleetComponents, 'clouds'>, name: string): Cloud {
  const cloud = clouds.get(name);
  if (cloud === undefined) throw new Error(`the fleet has no cloud '${name}'`);
  return cloud;
}
