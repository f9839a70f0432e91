// Records a group's completed sessions, and the work that restarts of its shards affected. The series are created on first
// use, because most runs have neither.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { Recorder } from '../../../stats/stats-types.ts';
import type { WorkDeviation } from './shard-progress.ts';

export class WorkCounters {
  readonly #recorder: Recorder;
  readonly #unit: string;
  #completed: ReturnType<Recorder['counter']> | null = null;

  constructor(recorder: Recorder, iterates: boolean) {
    this.#recorder = recorder;
    this.#unit = iterates ? 'iteration' : 'session';
  }

  get hasCompleted(): boolean {
    return this.#completed !== null;
  }

  countCompleted(): void {
    this.#completed ??= this.#recorder.counter(METRIC.completed);
    this.#completed.add(1);
  }

  countPartial(): void {
    this.#recorder.counter(METRIC.partial).add(1);
  }

  recordMovePause(pauseMs: number): void {
    this.#recorder.trend(METRIC.movePause).record(pauseMs);
  }

  countDeviation(deviation: WorkDeviation): void {
    for (const [outcome, count] of Object.entries(deviation))
      if (count > 0) this.#recorder.counter(METRIC.restartWork, { outcome, unit: outcome === 'discarded' ? 'row' : this.#unit }).add(count);
  }
}
