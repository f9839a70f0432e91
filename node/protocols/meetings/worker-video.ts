// What the viewers of one worker share: their series, the decoder, and the knowledge of who sends visual marks in the run.

import { findExecutable } from '../../base/programs/find-executable.ts';
import { meetingOf } from '../../plan/plan.ts';
import type { ValidScenario, VerifyOptions } from '../../plan/scenario-types.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { DecoderQueue } from '../media/pictures/decoder-queue.ts';
import { type Decode, decodeColorsWithFfmpeg } from '../media/pictures/ffmpeg.ts';
import { STAMP_INTERVAL_MS } from '../media/send-stamp.ts';
import { ACTIVITY, type ActivityReport, endpointIndexOf, groupIndexOf, type MemberId } from './activity.ts';
import { SLOT_MS } from './schedule.ts';
import { createVideoSeries, type VideoSeries } from './series.ts';
import type { VideoVerification } from './types.ts';

/** Reports of this many slots include one of every worker, even if nodes publish them in batches. */
const REPORT_SLOTS = 4;
/** The decoder's share of a core is the sample, so that a larger sample is really decoded, but at least this. */
const CORE_SHARE_MIN = 0.05;

const findFfmpeg = (): Decode | null => (findExecutable('ffmpeg') ? decodeColorsWithFfmpeg : null);

export class WorkerVideo {
  readonly #scenario: ValidScenario;
  readonly #verify: VerifyOptions;
  readonly #findDecoder: () => Decode | null;
  readonly #series = new Map<Recorder, VideoSeries>();
  /** The recent reports that have senders of visual marks. */
  readonly #reports: ActivityReport[] = [];
  #queue: DecoderQueue | null | undefined;

  constructor(scenario: ValidScenario, verify: VerifyOptions, findDecoder = findFfmpeg) {
    this.#scenario = scenario;
    this.#verify = verify;
    this.#findDecoder = findDecoder;
  }

  verificationOf(groupIndex: number, recorder: Recorder): Omit<VideoVerification, 'call' | 'seeing'> {
    const { video, maxDelay } = this.#verify;
    const view = typeof video === 'object' ? video[this.#scenario.groups[groupIndex]?.name ?? ''] : video || undefined;
    const series = this.#series.getOrInsertComputed(recorder, () => createVideoSeries(recorder));
    return {
      view,
      series,
      // Without a view, only video that is certainly wrong fails, and this is a whole limit behind any acceptable audio.
      delayMsMax: view === undefined ? 2 * maxDelay : maxDelay,
      stampIntervalMs: video === undefined ? STAMP_INTERVAL_MS : SLOT_MS,
      addsFiller: video !== undefined,
      decoder: this.#decoder,
      meetingOf: this.#meetingOf,
      listMarkingSenders: this.#listMarkingSenders,
    };
  }

  receive(report: ActivityReport): void {
    if (!report.flags.some((flags) => flags & ACTIVITY.marksVideo)) return;
    this.#reports.push(report);
    while ((this.#reports[0] as ActivityReport).slot <= report.slot - REPORT_SLOTS) this.#reports.shift();
  }

  readonly #listMarkingSenders = (): MemberId[] => {
    const senders = this.#reports.flatMap(({ members, flags }) => members.filter((_, index) => (flags[index] ?? 0) & ACTIVITY.marksVideo));
    return [...new Set(senders)];
  };

  readonly #meetingOf = (member: MemberId): number => {
    const group = this.#scenario.groups[groupIndexOf(member)];
    return group === undefined ? -1 : meetingOf(this.#scenario, group, endpointIndexOf(member));
  };

  readonly #decoder = (): DecoderQueue | null => {
    if (this.#queue !== undefined) return this.#queue;
    const decode = this.#findDecoder();
    this.#queue = decode && new DecoderQueue(decode, Math.max(CORE_SHARE_MIN, this.#verify.sample));
    return this.#queue;
  };
}
