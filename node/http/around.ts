// Compiles the `before` and `after` requests of an endpoint, once per group, with one duration series per request name.

import type { z } from 'zod';
import type { aroundShape } from '../plan/call-shape.ts';
import type { Recorder } from '../report/stats-types.ts';
import type { FileReader } from './bodies.ts';
import { type CallFigures, compileCall } from './call.ts';
import type { Step } from './steps.ts';

export type AroundOptions = z.output<typeof aroundShape>;

/** `metric` is a trend of the endpoint type that has the tag `name`. */
export function compileAround(calls: readonly AroundOptions[], recorder: Recorder, metric: string, readFile: FileReader): Step[] {
  return calls.map((written) => {
    const { method, timeout: timeoutMs, expect, think, repeat = 1 } = written;
    const figuresOf = (name: string): CallFigures => {
      const duration = recorder.trend(metric, { name });
      return { add: ({ ended, dueMs, endMs }) => void (ended !== 'interrupted' && duration.record(endMs - dueMs)), giveUp() {} };
    };
    return { call: compileCall(written, { method, timeoutMs, expect, quotesAnswers: true, figuresOf, recorder, readFile }), think, repeat };
  });
}
