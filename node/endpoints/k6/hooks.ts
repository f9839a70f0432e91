// Runs the script's `setup()` or `teardown()` through the REST API of a k6 process that is never resumed.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { TARGET_REFUSED } from './causes.ts';
import type { K6Options } from './options.ts';
import { K6Process } from './process.ts';
import { SampleRecorder } from './samples.ts';

/** Time for k6 to write its last samples, which show where the hook's requests went. */
const STOP_MS_MAX = 2000;

/** Resolves to the data that `setup()` returned. */
export async function runHook(hook: 'setup' | 'teardown', group: GroupContext<K6Options>, { signal }: EndpointContext): Promise<unknown> {
  let refusal: string | null = null;
  const samples = new SampleRecorder(group, 0, {
    onError({ cause }, example) {
      if (cause === TARGET_REFUSED) refusal ??= example;
    },
    onResponse: () => {},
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
  return outcome.value;
}
