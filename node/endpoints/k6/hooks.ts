// Runs the script's `setup()` or `teardown()` through the REST API of a k6 process that is never resumed. Their samples
// are not part of the results, so a hook fails if they alone break one of the script's thresholds.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import { TARGET_REFUSED } from './causes.ts';
import type { K6Options } from './options.ts';
import { K6Process } from './process.ts';
import { SampleRecorder } from './samples.ts';
import { isBrokenBy } from './thresholds.ts';

/** Time for k6 to write its last samples, which show where the hook's requests went. */
const STOP_MS_MAX = 2000;

/** Resolves to the data that `setup()` returned. */
export async function runHook(hook: 'setup' | 'teardown', group: GroupContext<K6Options>, context: EndpointContext): Promise<unknown> {
  const { signal } = context;
  let refusal: string | null = null;
  let broken: string | null = null;
  const sums = new Map<Threshold, number>();
  const samples = new SampleRecorder(group, 0, {
    onError({ cause }, example) {
      if (cause === TARGET_REFUSED) refusal ??= example;
    },
    onResponse: () => {},
    watch: (threshold, kind) => (value) => {
      sums.set(threshold, kind === 'counter' ? (sums.get(threshold) ?? 0) + value : value);
      // `run --once` evaluates no thresholds.
      if (group.trace === undefined && isBrokenBy(threshold, kind, sums.get(threshold)!))
        broken ??= `its samples break the threshold ${threshold.selectorText} ${threshold.expressionText}`;
    },
  });
  // The smallest segment, because k6 initializes all of its virtual users before it pauses.
  const end = `1/${group.options.test?.vusMax ?? 1}`;
  const k6 = new K6Process({ group, name: hook, flags: [`--execution-segment=0:${end}`], samples, onException: () => {} });
  const kill = (): void => k6.kill();
  signal.addEventListener('abort', kill);
  const call = async (): Promise<unknown> => {
    await k6.paused;
    if (hook === 'teardown') await k6.sendSetupData();
    return (await k6.call('POST', hook)).data ?? undefined;
  };
  const [outcome] = await Promise.allSettled([call()]);
  const timer = group.clock.at(group.clock.nowMs() + STOP_MS_MAX, kill);
  k6.setStatus({ stopped: true }).catch(() => {});
  await k6.ended;
  group.clock.cancel(timer);
  signal.removeEventListener('abort', kill);
  if (refusal !== null) throw new Error(refusal);
  if (outcome.status === 'rejected') throw outcome.reason;
  if (broken === null) return outcome.value;
  // A failed setup gets no teardown from the run, but this one has completed its work.
  if (hook === 'setup' && group.options.test?.hasTeardown)
    await runHook('teardown', { ...group, setupData: () => outcome.value }, context).catch(() => {});
  throw new Error(broken);
}
