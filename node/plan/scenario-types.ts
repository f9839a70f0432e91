// A scenario after validation: every word resolved, every duration in milliseconds, every default filled in.
// parseScenario (scenarios/) makes it; plan.ts turns it into shards; workers take their groups' options from it. The
// same text, variables and files give the same value on every node. Strings that still hold ${meeting.x}, ${data.x},
// ${endpoint.x} or ${group.name} are templates for substitute.ts.

import type { Problem } from '../base/errors.ts';
import type { NodeLossPolicy } from '../core/messages.ts';
import type { Threshold } from '../report/threshold-syntax.ts';
import type { CallOptions, LinkOptions } from './call-shape.ts';
import type { Timetable } from './fault-types.ts';
import type { MixPart } from './impairment.ts';
import type { Spread } from './option-shapes.ts';

/**
 * Part of a piecewise linear curve over [fromMs, toMs). Segments of a curve follow one another without gaps; levels may
 * jump between them.
 */
export interface Segment {
  readonly fromMs: number;
  readonly toMs: number;
  readonly fromLevel: number;
  readonly toLevel: number;
}

export interface ValidLoad {
  /**
   * `endpoints`: the curve is the number of active endpoints. `rate`: it is arrivals per second, and each arrival lives
   * for `stay`.
   */
  readonly unit: 'endpoints' | 'rate';
  readonly arrivals: 'even' | 'poisson';
  readonly segments: readonly Segment[];
}

/** A list of texts for each row; of a million rows, each is made when it is asked for. */
export interface Rows extends Iterable<readonly string[]> {
  readonly length: number;
  readonly at: (index: number) => readonly string[] | undefined;
}

export interface DataTable {
  readonly name: string;
  readonly file: string;
  readonly unique: boolean;
  readonly columns: readonly string[];
  readonly rows: Rows;
}

/** Where nobody says what an endpoint sends: a call with audio and video at 230 kbit/s. */
export const UPLINK_BPS_DEFAULT = 230_000;

/** Connections that one active endpoint holds all the time it is there. */
export interface HeldConnections {
  readonly each: number;
  /** They go out from all addresses of the machine that lead to the target, and not only from the usual one. */
  readonly areSpread: boolean;
  /** What one costs in a large audience, when that is less than what is declared; small groups keep the plans they had. */
  readonly millicoresOfMany?: number;
}

export interface ValidGroup {
  readonly name: string;
  readonly index: number;
  readonly type: string;
  readonly description: string;
  /** The endpoint type's own options, as its schema returned them. */
  readonly behavior: unknown;
  /** Endpoints per meeting when the group is sized by meetings, else 0. */
  readonly perMeeting: number;
  /** How slots go to meetings; null = the group's endpoints belong to no meeting. */
  readonly meetings: 'round-robin' | 'fill' | null;
  readonly load: ValidLoad;
  /** Length of one session: null = as long as the curve wants the slot. */
  readonly stay: Spread | null;
  /** Between two sessions of one slot. */
  readonly pause: Spread | null;
  readonly constraints: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** Left out when all its callers have a clean network. */
  readonly impairment?: readonly MixPart[];
  readonly data: DataTable | null;
  /** First row of `data` that is this group's: groups that share unique data do not share rows. */
  readonly dataRowFirst: number;
  readonly gracefulStopMs: number;
  /** Declared cost of one active endpoint, thousandths of a core. */
  readonly costMillicores: number;
  /** Declared bits a second that one active endpoint sends; null = its type cannot know. */
  readonly uplinkBps: number | null;
  /** Null = not so many that they need to be counted. */
  readonly connections: HeldConnections | null;
  /** URLs or host:port that the behaviour sends load to; may hold templates. */
  readonly targets: readonly string[];
}

/**
 * One call of the provisioning API. Strings are templates over meeting.index, vars, targets and (teardown) the saved
 * meeting.x.
 */
export type MeetingCall = CallOptions &
  LinkOptions &
  Required<Pick<CallOptions, 'method' | 'timeout' | 'expect'>> & {
    /** Calls per second that one worker makes. */
    readonly rate: number;
  };

export interface ValidMeetings {
  readonly count: number;
  readonly provision: MeetingCall | null;
  readonly teardown: MeetingCall | null;
}

export interface ValidPolicies {
  readonly onNodeLoss: NodeLossPolicy;
  readonly onCoordinatorLoss: 'terminate' | 'reelect';
}

export interface ValidScenario {
  readonly name: string;
  readonly description: string;
  readonly seed: number;
  /** Every declared variable with its value as text. */
  readonly variables: Readonly<Record<string, string>>;
  readonly targets: Readonly<Record<string, string>>;
  readonly meetings: ValidMeetings | null;
  readonly groups: readonly ValidGroup[];
  readonly thresholds: readonly Threshold[];
  /** Left out when the scenario has neither faults nor scouts. */
  readonly timetable?: Timetable;
  readonly policies: ValidPolicies;
  readonly deadlineMs: number;
  readonly setupMsMax: number;
  readonly gracefulStopMs: number;
  /** Endpoints and meetings per shard; null = plan.ts chooses. */
  readonly shardEndpoints: number | null;
  readonly shardMeetings: number | null;
  readonly tags: Readonly<Record<string, string>>;
  /** Files the scenario needs beside itself, relative to its folder: the bundle carries them. */
  readonly files: readonly string[];
  /** What its files leave open, and how it was read: for the person, not for the run. */
  readonly notes: readonly Problem[];
}
