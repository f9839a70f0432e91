// Runs the script's `setup()` or `teardown()` through the REST API of a k6 process that is never resumed. Their samples
// count like those of the load, as in k6.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { secretsIn } from '../../base/secrets.ts';
import { HOOK_DURATION } from '../../stats/metrics/builtin-metrics.ts';
import type { Series } from '../../stats/stats-types.ts';
import { causeOfHookFailure, TARGET_REFUSED } from './causes.ts';
import type { K6Options } from './options.ts';
import { K6ApiError, K6Process } from './process.ts';
import type { RecordSample, SampleHandlers } from './sample-lines.ts';
import { SampleRecorder } from './samples.ts';

/** Time for k6 to write its last samples. */
const STOP_MS_MAX = 4000;
/** About 50,000 requests. Beyond that, samples are recorded before the hook has ended. */
const HELD_SAMPLES_MAX = 500_000;

/** Holds samples back, because their URLs may contain secrets that only the result of `setup()` reveals. */
function holdSamples({ onMetric, onUnreadable, resolve }: SampleHandlers): SampleHandlers & { readonly release: () => void } {
  const held: (() => void)[] = [];
  const release = (): void => {
    for (const record of held.splice(0)) record();
  };
  const resolveLater: SampleHandlers['resolve'] = (metric, tags) => {
    // The virtual users of this process never run.
    if (metric === 'vus' || metric === 'vus_max') return () => {};
    let record: RecordSample | undefined;
    return (value, time) => {
      held.push(() => {
        record ??= resolve(metric, tags);
        record(value, time);
      });
      if (held.length >= HELD_SAMPLES_MAX) release();
    };
  };
  return { onMetric, onUnreadable, resolve: resolveLater, release };
}

/** Resolves to the data that `setup()` returned. The series that bypass the recorder are added to `series`. */
export async function runHook(
  hook: 'setup' | 'teardown',
  group: GroupContext<K6Options>,
  context: EndpointContext,
  series: Series[],
): Promise<unknown> {
  const { signal } = context;
  let refusal: string | null = null;
  let hasTargetFailed = false;
  const recorder = new SampleRecorder(group, 0, {
    onError({ side, cause }, example, fields) {
      hasTargetFailed ||= side === 'target';
      if (cause === TARGET_REFUSED) refusal ??= example;
      else if (side === 'target') context.fail(cause, example, fields);
      else context.reportGeneratorError(cause, example);
    },
    onResponse: () => {},
  });
  const samples = holdSamples(recorder);
  // The smallest segment, because k6 initializes all of its virtual users before it pauses.
  const end = `1/${group.options.test?.vusMax ?? 1}`;
  const k6 = new K6Process({ group, name: hook, flags: [`--execution-segment=0:${end}`], samples, onException: () => {} });
  const kill = (): void => k6.kill();
  signal.addEventListener('abort', kill);
  const call = async (): Promise<unknown> => {
    await k6.paused;
    if (hook === 'teardown') await k6.sendSetupData();
    const startMs = group.clock.nowMs();
    const recordDuration = (): void => group.recorder.counter(HOOK_DURATION).add(group.clock.nowMs() - startMs);
    const { data } = await k6.call('POST', hook).finally(recordDuration);
    for (const secret of secretsIn(data, '', false)) group.redactor?.add(secret);
    return data ?? undefined;
  };
  const [outcome] = await Promise.allSettled([call()]);
  const timer = group.clock.at(group.clock.nowMs() + STOP_MS_MAX, kill);
  k6.setStatus({ stopped: true }).catch(() => {});
  await k6.ended;
  group.clock.cancel(timer);
  signal.removeEventListener('abort', kill);
  samples.release();
  series.push(...recorder.takeSeries(context.tags));
  if (refusal !== null) throw new Error(refusal);
  if (outcome.status === 'fulfilled') return outcome.value;
  const { reason } = outcome;
  const cause = reason instanceof K6ApiError ? causeOfHookFailure(reason.message, hasTargetFailed) : null;
  if (cause !== null) context.fail(cause, `${hook}(): ${reason.message}`);
  throw reason;
}
