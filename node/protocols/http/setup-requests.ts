// Compiles the `before` and `after` requests of an endpoint, once per group, with one duration series per request name.

import type { z } from 'zod';
import type { FileReader } from '../../base/file-reader.ts';
import type { hookCallSchema } from '../../plan/http-call-schema.ts';
import { createDelaySeries } from '../../stats/metrics/generator-delay.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { compileRequest, type RequestMetrics } from './compile-request.ts';
import type { RequestStep } from './request-steps.ts';

export type SetupRequestOptions = z.output<typeof hookCallSchema>;

/** `metric` is a trend of the endpoint type that has the tag `name`. */
export function compileSetupRequests(
  requests: readonly SetupRequestOptions[],
  recorder: Recorder,
  metric: string,
  readFile: FileReader,
): RequestStep[] {
  return requests.map((options) => {
    const { method, timeout: timeoutMs, expect, think, repeat = 1 } = options;
    const metricsOf = (name: string): RequestMetrics => {
      const duration = recorder.trend(metric, { name });
      const delays = createDelaySeries(recorder, metric, name);
      return {
        add({ ended, latencyMs, generatorDelayMs, lookupMs, uncertaintyMs }) {
          if (ended === 'interrupted') return;
          duration.record(latencyMs);
          delays.record(generatorDelayMs - lookupMs, uncertaintyMs, latencyMs);
        },
        giveUp() {},
      };
    };
    return {
      call: compileRequest(options, { method, timeoutMs, expect, keepsBodyStart: true, metricsOf, recorder, readFile }),
      think,
      repeat,
    };
  });
}
