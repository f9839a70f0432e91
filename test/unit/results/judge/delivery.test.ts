import { expect, it } from 'vitest';
import { lostStreamsText } from '../../../../node/results/judge/delivery.ts';

it('describes a lost stream whose name is a plural', () => {
  const row = { group: 'chat', stream: 'messages', expectedMs: 9000, deliveredMs: 0, delivered: 0, waiting: 0, stopped: 0, never: 3 };
  expect(lostStreamsText([row])).toBe('group chat: 3 of 3 "messages" streams never became usable');
});
