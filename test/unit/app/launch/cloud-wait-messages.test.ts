// Tests the progress message for a slow provider, which is printed once for all identical pending calls.

import { expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../../bootstrap/cloud.ts';
import { createCloudWaitMessages } from '../../../../node/app/launch/cloud-wait-messages.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';

it('is silent for fast responses, and reports slow ones after five seconds and then every minute', async () => {
  const clock = createManualRuntimeClock();
  const printed: string[] = [];
  const withWaitMessages = createCloudWaitMessages({ clock, print: (text) => printed.push(text) });
  const validation = Promise.withResolvers<readonly []>();
  const slow: Cloud = { ...memoryCloud({ capacity: 1 }), validate: () => validation.promise };
  const cloud = withWaitMessages('aws', slow);
  const request = { region: 'us-east-1' } as CloudLaunchRequest;
  expect(await cloud.list({ region: 'us-east-1', runId: null })).toEqual({ ok: true, value: [] });
  const validations = [cloud.validate(request), cloud.validate(request)];
  await clock.advance(4_900);
  expect(printed).toEqual([]);
  await clock.advance(100);
  expect(printed).toEqual(['waiting for aws us-east-1 to validate the request: 5 s so far']);
  await clock.advance(60_000);
  expect(printed.slice(1)).toEqual(['waiting for aws us-east-1 to validate the request: 65 s so far']);
  validation.resolve([]);
  expect(await Promise.all(validations)).toEqual([[], []]);
  await clock.advance(600_000);
  expect(printed).toHaveLength(2);
});
