// Runs one shard as one execution segment of k6. The shard's endpoints stand for the virtual users that k6 allocates: the
// first one resumes k6 and reports for the segment, and all of them stay until k6 has ended.

import type { EndpointContext, EndpointPartition, GroupContext } from '../../api/endpoint.ts';
import type { TimerEntry } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { NetworkCause } from '../../base/network-cause.ts';
import type { ProgramEnd } from '../../base/programs/program.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { SEGMENT_DURATION, TEST_ABORTED, UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { isClientError, isRateLimit } from '../../stats/metrics/journey-metrics.ts';
import { EVIDENCE } from '../../stats/outage-evidence.ts';
import { matchesTags } from '../../stats/series.ts';
import type { Series } from '../../stats/stats-types.ts';
import { ExceptionAttribution, reportDrops } from './attribution.ts';
import { causeOfMessage, isJsonError, TARGET_REFUSED } from './causes.ts';
import { segmentFlags } from './command.ts';
import { describeException, summaryOf } from './log.ts';
import type { K6Options } from './options.ts';
import { K6Process } from './process.ts';
import { SampleRecorder } from './samples.ts';

/** k6's exit codes after `test.abort()` and `test.fail()`. */
const ABORT_CODES: readonly (number | null)[] = [108, 110];
/** The drain at the planned end can arrive before the endpoint's own timer, because the nodes' clocks differ. */
const PLANNED_END_MS = 1000;
/** k6 is killed this long before the grace period ends, which is after its own graceful stop. */
const KILL_LEAD_MS = 500;
/** Concurrent virtual users write their samples slightly out of order. */
const SAMPLE_DISORDER_MS = 1000;
/** How often k6 is asked for its active virtual users. It starts them just after it is resumed. */
const POLL_MS = { first: 20, later: 500 } as const;
/** How often a segment without responses is asked for its pending requests. */
const PENDING_POLL_MS = 2000;

export class Segment {
  activeVus = 0;
  readonly #group: GroupContext<K6Options>;
  readonly #partition: EndpointPartition;
  readonly #samples: SampleRecorder;
  readonly #k6: K6Process;
  readonly #resumed = Promise.withResolvers<void>();
  readonly #exceptions = new ExceptionAttribution((cause, example) => this.#onError(cause, example));
  #first: EndpointContext | null = null;
  #finished: Promise<void> = Promise.resolve();
  #responses: Expectation | null = null;
  #pollTimer: TimerEntry | null = null;
  #killTimer: TimerEntry | null = null;
  #respondedMs = Number.NEGATIVE_INFINITY;
  /** When the last response ended, according to its sample. */
  #responseTime = '';
  /** The pending requests at the last poll, and the last that were pending at two polls in a row. */
  #pending = { count: 0, wallMs: 0 };
  #stuck = { count: 0, wallMs: 0 };
  #hadVus = false;
  /** Whether requests have waited for a time that k6 does not measure. */
  #hasUnanswered = false;
  #isStopping = false;
  #hasEnded = false;

  constructor(group: GroupContext<K6Options>, partition: EndpointPartition) {
    const { stripe, stripes } = partition;
    this.#group = group;
    this.#partition = partition;
    this.#samples = new SampleRecorder(group, stripe, { onError: this.#onSampleError, onResponse: this.#onResponse });
    const flags = segmentFlags(stripe, stripes);
    this.#k6 = new K6Process({
      group,
      name: String(stripe),
      flags,
      share: partition,
      samples: this.#samples,
      onException: this.#onException,
    });
  }

  get paused(): Promise<void> {
    return this.#k6.paused;
  }

  takeSeries(): Series[] {
    return this.#samples.takeSeries(this.#first?.tags ?? {});
  }

  /** Resolves when the endpoint is finished. */
  attend(context: EndpointContext): Promise<void> {
    if (this.#first === null) {
      this.#first = context;
      this.#finished = this.#run(context);
    }
    void this.#resumed.promise.then(context.joined);
    return this.#finished;
  }

  /** At the planned end, k6 finishes its iterations by itself. Before that, it interrupts them, as it does after Ctrl-C. */
  leave({ leaving, stopAtMs, graceMs }: EndpointContext): void {
    const { clock } = this.#group;
    if (this.#hasEnded || this.#killTimer !== null) return;
    this.#killTimer = clock.at(clock.nowMs() + (leaving === 'now' ? 0 : Math.max(0, graceMs - KILL_LEAD_MS)), () => {
      if (!this.#isStopping) this.#first?.reportGeneratorError('overstayed', 'k6 was still running after its graceful stop');
      this.#isStopping = true;
      this.#k6.kill();
    });
    if (leaving === 'now') this.#isStopping = true;
    else if (clock.nowMs() < stopAtMs - PLANNED_END_MS) this.#stop();
  }

  async close(): Promise<void> {
    this.#isStopping = true;
    this.#k6.kill();
    await this.#k6.ended;
  }

  async #run(context: EndpointContext): Promise<void> {
    const { clock, recorder } = this.#group;
    let resumedMs = Number.NaN;
    try {
      await this.#k6.paused;
      await this.#k6.sendSetupData();
      resumedMs = clock.nowMs();
      if (!this.#isStopping) await this.#k6.setStatus({ paused: false });
      this.#resumed.resolve();
      this.#poll(POLL_MS.first);
    } catch (error) {
      // A segment without work can end before it responds. Any other end is reported below.
      await Promise.race([this.#k6.ended, clock.until(clock.nowMs() + PLANNED_END_MS)]);
      this.#k6.lastError ||= (error as Error).message;
      this.#k6.kill();
    }
    const end = await this.#k6.ended;
    if (!Number.isNaN(resumedMs)) recorder.trend(SEGMENT_DURATION).record(clock.nowMs() - resumedMs);
    this.#hasEnded = true;
    this.activeVus = 0;
    for (const timer of [this.#pollTimer, this.#killTimer]) if (timer !== null) clock.cancel(timer);
    this.#exceptions.settle(Number.POSITIVE_INFINITY);
    this.#reportEnd(context, end);
    this.#reportDrops();
    this.#responses?.close();
  }

  #reportEnd(context: EndpointContext, end: ProgramEnd): void {
    if (ABORT_CODES.includes(end.code)) return context.reportGeneratorError(TEST_ABORTED, this.#k6.lastError);
    if (this.#isStopping) return;
    const { stripe, stripes } = this.#partition;
    const name = `segment ${stripe + 1} of ${stripes}`;
    if (end.code !== 0) return context.reportGeneratorError('simulator-crashed', `${name}: ${this.#k6.describeEnd(end)}`);
    this.#reportUnanswered(context, name);
  }

  /** k6 has no sample of a request that the end of the test interrupts, so a target that hangs would otherwise pass. */
  #reportUnanswered(context: EndpointContext, name: string): void {
    const { hasSamples, silentIterations } = this.#samples;
    const isEmpty = this.#hadVus && !hasSamples;
    const isSilent = this.#group.wallNowMs() - this.#responseWallMs() >= EVIDENCE.stoppedMsMin;
    const count = Math.max(isSilent ? Math.max(silentIterations, this.#countStuck()) : 0, Number(isEmpty));
    this.#hasUnanswered ||= this.#countStuck() > 0;
    for (let user = 0; user < count; user++) {
      context.fail(UNANSWERED, `${name} ended while its iterations were waiting for a response`);
      this.#onResponse(false);
    }
  }

  /** A threshold on the dropped iterations decides how many are acceptable. */
  #reportDrops(): void {
    const limits = this.#group.selectors?.filter(({ metric }) => metric === 'dropped_iterations') ?? [];
    const hasUnanswered = this.#hasUnanswered || this.#samples.silentIterations > 0;
    for (const [scenario, totals] of this.#samples.iterations) {
      const isDeclared = limits.some(({ tags }) => matchesTags({ ...this.#first?.tags, scenario }, tags));
      if (!isDeclared) reportDrops(scenario, totals, hasUnanswered, this.#onError);
    }
  }

  #stop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#k6.setStatus({ stopped: true }).catch(() => this.#k6.kill());
  }

  #poll(inMs: number): void {
    const { clock } = this.#group;
    this.#pollTimer = clock.at(clock.nowMs() + inMs, async () => {
      const { vus = this.activeVus } = await this.#k6.call('GET', 'status').catch(() => ({ vus: undefined }));
      if (this.#hasEnded) return;
      this.activeVus = Number(vus);
      this.#hadVus ||= this.activeVus > 0;
      this.#exceptions.settle(Date.parse(this.#samples.time) - SAMPLE_DISORDER_MS);
      this.#poll(POLL_MS.later);
      await this.#pollPending();
    });
  }

  async #pollPending(): Promise<void> {
    const { clock, wallNowMs } = this.#group;
    const [earlier, wallMs] = [this.#pending, wallNowMs()];
    if (Math.min(clock.nowMs() - this.#respondedMs, wallMs - earlier.wallMs) < PENDING_POLL_MS) return;
    const latest = { count: 0, wallMs };
    this.#pending = latest;
    latest.count = await this.#k6.countPendingRequests().catch(() => 0);
    if (earlier.count > 0 && latest.count > 0) this.#stuck = { count: Math.min(earlier.count, latest.count), wallMs: earlier.wallMs };
  }

  #responseWallMs(): number {
    return Date.parse(this.#responseTime) || 0;
  }

  /** Returns the number of stuck requests, or 0 if there has been a response since. */
  #countStuck(): number {
    return this.#stuck.count > 0 && this.#responseWallMs() < this.#stuck.wallMs ? this.#stuck.count : 0;
  }

  readonly #onError = ({ side, cause }: NetworkCause, example: string, fields?: ErrorFields): void => {
    if (side === 'target') this.#first?.fail(cause, example, fields);
    else this.#first?.reportGeneratorError(cause, example);
    if (cause === TARGET_REFUSED) this.#stop();
  };

  readonly #onSampleError = (error: NetworkCause, example: string, fields?: ErrorFields): void => {
    if (error.side === 'target') this.#exceptions.addTargetFailure();
    this.#hasUnanswered ||= error.cause.endsWith('timeout');
    this.#onError(error, example, fields);
  };

  /** Samples do not say which virtual user they belong to, so the segment has one stream of responses. */
  readonly #onResponse = (isExpected: boolean, status = 0): void => {
    this.#respondedMs = this.#group.clock.nowMs();
    this.#responseTime = this.#samples.time;
    // A response from before a hang, which k6's buffer held back, is not a recovery.
    if (this.#responses !== null && isExpected && this.#countStuck() > 0) return;
    this.#responses ??= this.#first?.expect('response') ?? null;
    this.#responses?.attempt(isExpected, isClientError(status), isRateLimit(status));
  };

  /** `fail()` is the script's judgment of a response, `json()` rejects an error page, and k6's socket clients throw network errors. */
  readonly #onException = (message: string): void => {
    const network = /^(Uncaught \(in promise\) )?GoError: /.test(message) ? causeOfMessage(summaryOf(message)) : null;
    const isBadResponse = message.includes('(*K6).Fail') || isJsonError(message);
    if (network === null && !isBadResponse) return this.#exceptions.addException(describeException(message), this.#group.wallNowMs());
    this.#onError(network ?? { side: 'target', cause: 'script-failed' }, describeException(message));
    if (network?.side === 'target') this.#onResponse(false);
  };
}
