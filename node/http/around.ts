// Compiles the `before` and `after` requests of an endpoint, once per group, with one duration series per request name.

import type { z } from 'zod';
import type { hookCallSchema } from '../plan/call-shape.ts';
import type { Recorder } from '../report/stats-types.ts';
import type { FileReader } from './bodies.ts';
import { compileRequest, type RequestMetrics } from './call.ts';
import type { RequestStep } from './steps.ts';

export type SetupRequestOptions = z.output<typeof hookCallSchema>;

/** `metric` is a trend of the endpoint type that has the tag `name`. */
export function compileSetupRequests(
  requests: readonly SetupRequestOptions[],
  recorder: Recorder,
  metric: string,
  readFile: FileReader,
): RequestStep[] {
  return requests.map((written) => {
    const { method, timeout: timeoutMs, expect, think, repeat = 1 } = written;
    const metricsOf = (name: string): RequestMetrics => {
      const duration = recorder.trend(metric, { name });
      return { add: ({ ended, dueMs, endMs }) => void (ended !== 'interrupted' && duration.record(endMs - dueMs)), giveUp() {} };
    };
    return {
      call: compileRequest(written, { method, timeoutMs, expect, keepsBodyStart: true, metricsOf, recorder, readFile }),
      think,
      repeat,
    };
  });
}
