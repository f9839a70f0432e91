// Tests how a script's times are divided between the target and the generator, on a clock that the test can stall.

import { expect, it, vi } from 'vitest';
import { ScriptEndpoint } from '../../../../node/endpoints/script/endpoint.ts';
import { ScriptGroup } from '../../../../node/endpoints/script/group.ts';
import { createHttpService } from '../../../../node/endpoints/script/http/service.ts';
import { optionsSchema } from '../../../../node/endpoints/script/options.ts';
import type { User } from '../../../../node/endpoints/script/public.ts';
import { createIterationSeries } from '../../../../node/protocols/http/iteration-series.ts';
import { createSessionAccount } from '../../../support/session-account.ts';
import { StallingClock } from '../../../support/web/stalling-clock.ts';

/** Runs one user, who leaves after 3 s. The path of a request is the time that the target takes for it. */
async function run(script: (user: User, clock: StallingClock) => Promise<unknown>, behavior: object = {}, mustFinish = false) {
  const clock = new StallingClock();
  const values: Record<string, number[]> = {};
  const series = (name: string) => {
    const record = (value: number): void => {
      values[name] = [...(values[name] ?? []), value];
    };
    return { record, add: record, set: record };
  };
  const recorder = { trend: series, counter: series, rate: series, gauge: series };
  const options = optionsSchema.parse({ file: 'test.ts', baseUrl: 'http://127.0.0.1', repeat: 1, ...behavior });
  const health = { lateness: series('lateness').record };
  const group = new ScriptGroup({ clock, options, recorder, health, admitTarget: () => {} } as never);
  vi.spyOn(group.service(createHttpService).transport.connections, 'dispatcherOf').mockReturnValue({
    dispatch({ path }, exchange) {
      const arrivalMs = clock.nowMs() + Number(path.slice(1));
      exchange.sent({ abort: () => {} });
      clock.at(arrivalMs, () => {
        exchange.begin(200, () => ({ 'content-type': 'text/event-stream' }), arrivalMs);
        exchange.take(Buffer.from('data: a\n\n'), arrivalMs);
        exchange.end(arrivalMs, true);
      });
    },
  });
  const causes: string[] = [];
  const context = {
    dueMs: 0,
    graceMs: 2000,
    leaving: null as string | null,
    iterations: { next: () => true, mustFinish },
    expect: createSessionAccount(clock.nowMs).expect,
    joined: () => {},
    joinedAt: series('joined').record,
    fail: (cause: string) => causes.push(cause),
    reportGeneratorError: (_: string, example: string) => causes.push(example),
  };
  const endpoint = new ScriptEndpoint(group, context as never, {
    iterate: (user) => script(user, clock),
    setupData: undefined,
    ...createIterationSeries(group.context),
    completed: { add: (isComplete) => series('ep_journeys_completed').add(Number(isComplete)) },
  });
  const running = endpoint.run();
  await clock.advance(3000);
  context.leaving = 'leave';
  endpoint.leave();
  await clock.advance(2000);
  await running;
  await group.close();
  return { values, causes };
}

it('leaves a stall out of parallel requests, and out of their iteration only once', async () => {
  const { values, causes } = await run(async (user, clock) => {
    clock.at(5, () => clock.stall(150));
    const responses = await Promise.all([user.fetch('/10', { timeout: 50 }), user.fetch('/30')]);
    expect(responses.map(({ duration }) => duration)).toEqual([10, 30]);
    await user.fetch('/20');
  });
  expect(causes).toEqual([]);
  expect(values).toMatchObject({
    http_req_duration: [10, 30, 20],
    ep_generator_delay: [0, 0, 125],
    iteration_duration: [50],
    joined: [10],
  });
});

it.each([
  [false, [1, 0]],
  [true, [1, 0, 0]],
])('counts a journey that the leave cuts only if it must finish: %s', async (mustFinish, expected) => {
  const steps = [(user: User) => user.fetch('/10'), () => Promise.reject(new Error('a mistake')), (user: User) => user.sleep('1min')];
  const { values } = await run(async (user) => steps.shift()?.(user), { repeat: 3 }, mustFinish);
  expect(values.ep_journeys_completed).toEqual(expected);
});

it('counts sleeps and unknown waits in an iteration, but neither computing nor a late timer', async () => {
  const { values, causes } = await run(async (user, clock) => {
    await clock.until(40);
    clock.at(130, () => clock.stall(150));
    await user.sleep(100);
    clock.stall(60);
    for await (const event of await user.stream('/10')) expect(event.elapsed).toBe(10);
  });
  expect(causes).toEqual([]);
  expect(values).toMatchObject({ ep_generator_delay: [200], iteration_duration: [150], joined: [150] });
});

it.each([0, 150, 700])('counts the backlog of a frozen target in full, with a stall of %i ms', async (stallMs) => {
  const paths = ['/350', '/10', '/10', '/10', '/10'];
  const script = (user: User, clock: StallingClock) => {
    if (paths.length === 4) clock.stall(stallMs);
    return user.fetch(paths.shift() as string);
  };
  const { values } = await run(script, { every: '100ms', repeat: 5 });
  expect(values.http_req_duration).toEqual([350, 260, 170, 80, 10]);
  expect(values.iteration_duration).toEqual(values.http_req_duration);
});

it('does not take a stall for a backlog when a background task wakes up in it', async () => {
  const script = (user: User, clock: StallingClock) => {
    if (clock.nowMs() === 0) user.background(() => user.sleep(390));
    if (clock.nowMs() === 100) clock.stall(300);
    return user.fetch('/10');
  };
  expect((await run(script, { every: '100ms', repeat: 4 })).values.http_req_duration).toEqual([10, 10, 10, 10]);
});

it('blames iterations that never began on the side that was too slow', async () => {
  const paced = { every: '100ms', repeat: 'until leave' };
  const slowTarget = await run((user) => user.fetch('/300'), paced);
  expect([slowTarget.causes, slowTarget.values.lateness]).toEqual([['never-sent'], undefined]);
  const slowScript = await run((user, clock) => user.fetch('/10').then(() => clock.stall(290)), paced);
  expect([slowScript.causes, new Set(slowScript.values.http_req_duration)]).toEqual([[], new Set([10])]);
  expect(slowScript.values.lateness?.at(-1)).toBeGreaterThan(1500);
});

it.each([
  [20, [], 175],
  [500, ['timeout'], 250],
])('extends the timeout of an operation by a stall, which is its uncertainty (%i ms)', async (secondStepMs, expectedCauses, durationMs) => {
  const { values, causes } = await run((user, clock) =>
    user.measure('two steps', { target: '127.0.0.1:1', timeout: 100 }, async () => {
      clock.at(5, () => clock.stall(150));
      await clock.until(10);
      await clock.until(clock.nowMs() + secondStepMs);
    }),
  );
  expect(causes).toEqual(expectedCauses);
  // The iteration repeats the uncertainty of its operation.
  expect(values).toMatchObject({ operation_duration: [durationMs], ep_latency_uncertainty: [150, 150] });
});
