// A request counts in the stage of the load shape in which it was due. The results assign a window to the stage that contains its
// middle, which is right for most samples. A worker records the others in series of their own, with a tag that names their stage.
// Only the results by stage read that tag. The aggregate and the outputs remove it first.

import type { Series, Tags, Window } from './stats-types.ts';
import { mergeSeries } from './worker-deltas.ts';

/** Its value is the stage's position among those of the group. The colon keeps it apart from the tags of users. */
export const DUE_STAGE_TAG = 'due:stage';

/** The most by which the middle of a sample's window can differ from the time of the snapshot before it. */
const WINDOW_MARGIN_MS = 3000;
/** Keeps a request that was due exactly at the start of a stage from being rounded into the previous one. */
const ROUNDING_MS = 0.001;

/** The stages of a group. Their times count from T0. */
export interface StagePlan {
  readonly stages: readonly { readonly fromMs: number; readonly toMs: number }[];
  readonly sinceT0Ms: () => number;
}

/** Finds the stage in which a request of one group was due. */
export class StageFinder {
  /** Until the next snapshot, a sample up to this age belongs to the stage of its window, so the clock need not be read. */
  untaggedAgeMsMax = Number.POSITIVE_INFINITY;
  #plan: StagePlan | null = null;

  follow(plan: StagePlan): void {
    this.#plan = plan;
    this.beginWindow();
  }

  beginWindow(): void {
    if (this.#plan === null) return;
    const nowMs = this.#plan.sinceT0Ms();
    const surrounding = this.#plan.stages.find(({ fromMs, toMs }) => fromMs <= nowMs - WINDOW_MARGIN_MS && nowMs + WINDOW_MARGIN_MS < toMs);
    this.untaggedAgeMsMax = surrounding === undefined ? Number.NEGATIVE_INFINITY : nowMs - surrounding.fromMs;
  }

  /** Returns the position of the stage that was running `ageMs` ago, or -1 if none was. */
  indexAt(ageMs: number): number {
    if (this.#plan === null) return -1;
    const dueMs = this.#plan.sinceT0Ms() - ageMs + ROUNDING_MS;
    return this.#plan.stages.findIndex(({ fromMs, toMs }) => fromMs <= dueMs && dueMs < toMs);
  }
}

const hasDueStage = ({ tags }: Series): boolean => tags[DUE_STAGE_TAG] !== undefined;

/** Decoded windows share their tag objects, and readers cache by their identity. */
const otherTags = new WeakMap<Tags, Tags>();

function otherTagsOf(tags: Tags): Tags {
  const { [DUE_STAGE_TAG]: _, ...others } = tags;
  if (!otherTags.has(tags)) otherTags.set(tags, others);
  return otherTags.get(tags)!;
}

/** Returns the window as it would have been recorded without stages. */
export function withoutDueStages<Content extends Pick<Window, 'series'>>(window: Content): Content {
  if (!window.series.some(hasDueStage)) return window;
  const untagged = window.series.map((series) => (hasDueStage(series) ? { ...series, tags: otherTagsOf(series.tags) } : series));
  return { ...window, series: mergeSeries(untagged) };
}
