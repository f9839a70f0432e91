// Validation of `meetings.verify`.

import { expect, it } from 'vitest';
import { parseMeetings } from '../../support/meeting-simulation.ts';

const VERIFIED = '{ count: 2, verify: true }';

function messagesOf(...args: Parameters<typeof parseMeetings>): string {
  const parsed = parseMeetings(...args);
  return (parsed.ok ? parsed.value.notes : parsed.problems)
    .map(({ message }) => `${parsed.ok ? 'warning' : 'error'}: ${message}`)
    .join('\n');
}

it('leaves no trace in a scenario when it is off', () => {
  expect(parseMeetings('{ count: 2, verify: false }')).toEqual(parseMeetings('{ count: 2 }'));
});

it('names a codec that cannot be verified', () => {
  expect(messagesOf(VERIFIED)).toBe('');
  expect(messagesOf(VERIFIED, undefined, '{ audio: { accept: [G729] } }')).toMatch(/warning: .*G729 .* unverified/);
});

it('refuses what could never be measured', () => {
  expect(messagesOf(VERIFIED, 'meetings: none')).toMatch(/error: .*no member whose audio can be verified/);
  expect(messagesOf('{ count: 2, verify: { maxDelay: 20s } }')).toMatch(/error: .*at most 8s/);
  expect(messagesOf('{ count: 2 }', undefined, undefined, 'thresholds: { meeting_heard: rate>95% }')).toMatch(
    /error: .*only in verified meetings/,
  );
});

it('adds the cost of listening to the estimate of a member, according to the sample', () => {
  const costs = ['{ count: 2 }', VERIFIED, '{ count: 2, verify: { sample: 100% } }'].map((meetings) => {
    const parsed = parseMeetings(meetings, undefined, '{ audio: { codec: opus } }');
    return parsed.ok ? parsed.value.groups[0]!.costMillicores : Number.NaN;
  });
  expect(costs[1]).toBeGreaterThan(costs[0]!);
  expect(costs[2]).toBeGreaterThan(2 * costs[1]!);
});
