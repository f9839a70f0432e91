// This folder holds the rules by which the releases up to e850f7f9 judged the target. They apply only to the runs that those
// releases stored, which must keep their verdict, so they must not change. This file has the facts that they read.

import type { Tags } from '../../../stats/stats-types.ts';
import type { RequestsSummary, StreamDelivery } from '../../schemas/summary-types.ts';
import type { Declaration, GroupVerdictFacts, RunVerdictFacts } from '../facts.ts';

/** Something that failed every time. `tags` select its samples within the group. */
export interface LostSeries {
  readonly group: string;
  readonly tags: Tags;
  readonly text: string;
}

export interface ReleasedGroupFacts extends GroupVerdictFacts {
  /** Descriptions of the kinds of requests that failed too often. */
  readonly failingRequests?: readonly string[];
}

export interface ReleasedFacts extends RunVerdictFacts {
  readonly groups: readonly ReleasedGroupFacts[];
  /** Both are undefined in runs without a delivery account. */
  readonly delivery?: readonly StreamDelivery[];
  readonly requests?: RequestsSummary | null;
  /** Descriptions of the requests that never had the expected content. */
  readonly wrongResponses?: readonly LostSeries[];
  /** Descriptions of the WebRTC transports on which a group never joined. */
  readonly lostTransports?: readonly LostSeries[];
  /** The requests that stopped working before the end. */
  readonly brokenRequests?: readonly LostSeries[];
  /** The rows of `delivery` whose loss a threshold allows. */
  readonly allowedStreams?: readonly StreamDelivery[];
  /** The rows of `delivery` that were not lost, but were undelivered for too long. */
  readonly interruptedStreams?: readonly StreamDelivery[];
  /** The lines that would allow the remaining losses. */
  readonly declarations?: readonly Declaration[];
}
