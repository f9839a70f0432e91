import { expect, it } from 'vitest';
import { parseLogLine } from '../../../../node/console/page/src/scoreboard/log-lines.ts';

it.each([
  [
    'a pino line',
    '{"level":"warn","time":"2026-11-28T08:00:01.250Z","pid":7,"node":"abc","part":"worker","msg":"late"}',
    { time: '08:00:01.250', level: 'warn', message: 'late', rest: '{"part":"worker"}' },
  ],
  [
    'a line without extra fields',
    '{"level":"error","time":"2026-11-28T08:00:01.250Z","pid":7,"msg":"x"}',
    { time: '08:00:01.250', level: 'error', message: 'x', rest: '' },
  ],
  ['an invalid level and time', '{"level":"<b>","time":3,"msg":4}', { time: '', level: 'info', message: '', rest: '' }],
  ['a truncated line', '{"level":"info","time":"2026', { time: '', level: 'info', message: '{"level":"info","time":"2026', rest: '' }],
  ['not an object', '[1]', { time: '', level: 'info', message: '[1]', rest: '' }],
  ['nothing', '', { time: '', level: 'info', message: '', rest: '' }],
])('%s', (_name, line, expected) => {
  expect(parseLogLine(line)).toEqual(expected);
});
