// Tests that `run --once` prints a response only after the promise jobs that may capture a secret from it.

import { expect, onTestFinished, test } from 'vitest';
import { createOnceEventLog } from '../../../../node/app/once/event-log.ts';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';

test('masks a value that is captured from a response that was read in a batch of timers', async () => {
  const timers = createTimers({ nowMs: () => 0, onFired: () => {}, onError: (error) => expect.unreachable(String(error)) });
  onTestFinished(timers.close);
  const redactor = createRedactor([], '***');
  const printed = Promise.withResolvers();
  const log = createOnceEventLog(timers, redactor, printed.resolve);
  timers.at(0, () => {
    log.add('users', {
      kind: 'message',
      protocol: 'http',
      direction: 'received',
      summary: 'HTTP/1.1 200 OK',
      body: '{"entry":"Zq81xk3Lm"}',
    });
    void Promise.resolve().then(() => {
      redactor.hold('Zq81xk3Lm');
      log.add('users', { kind: 'capture', name: 'entry', source: '$.entry', found: 'Zq81xk3Lm' });
    });
  });
  expect(await printed.promise).toMatchObject([{ body: '{"entry":"***"}' }, { kind: 'capture', found: '***' }]);
});
