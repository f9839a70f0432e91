// Validation of `meetings.verify`.

import { expect, it } from 'vitest';
import type { DeriveContext, DerivedFiles } from '../../../node/api/user-code.ts';
import { fail } from '../../../node/base/errors.ts';
import { withVerificationCost } from '../../../node/scenario/validate/verification-cost.ts';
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

it('skips its thresholds only when it is switched off with enabled', () => {
  const thresholds = 'thresholds: { meeting_heard: rate>95%, sip_mos: p(5)>4 }';
  const parse = (verify: string) => parseMeetings(`{ count: 2, verify: ${verify} }`, undefined, undefined, thresholds);
  expect(parse('{ enabled: true }')).toEqual(parse('true'));
  expect(parse('false').ok).toBe(false);
  const off = parse('{ enabled: false, video: 1 }');
  expect(off).toMatchObject({
    value: { thresholds: [{ metric: 'sip_mos' }], notes: [{ message: expect.stringContaining('meeting_heard') }] },
  });
  expect(off).not.toHaveProperty('value.meetings.verify');
});

it.each([
  ['{ uniform: [4s, 12s] }', 'warning: calls this short can end before a speaker who is not heard is noticed'],
  ['15s', ''],
])('says whether calls that last %s are too short', (stay, messages) => {
  expect(messagesOf(VERIFIED, `perMeeting: 3, stay: ${stay}`)).toBe(messages);
});

it('names a codec that cannot be verified', () => {
  expect(messagesOf(VERIFIED)).toBe('');
  expect(messagesOf(VERIFIED, undefined, '{ audio: { accept: [G729] } }')).toMatch(/warning: .*G729 .* unverified/);
});

it.each([
  [VERIFIED, 'speech-quiet.ogg'],
  ['{ count: 2 }', 'speech.ogg'],
])('takes the built-in Opus speech of the meetings %s from %s', (meetings, file) => {
  const files: string[] = [];
  const importClip: DeriveContext['importClip'] = (source) => {
    files.push(source.file);
    return fail({ code: 'QUILT_MEDIA_DAMAGED', message: 'not needed' });
  };
  const derived = { derive: (_name, build) => build({ importClip } as DeriveContext) } as DerivedFiles;
  parseMeetings(meetings, undefined, '{ audio: { codec: opus, file: builtin } }', '', derived);
  expect(files).toEqual([file]);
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

it('expects a WebRTC member to decode only the tracks that it subscribes to', () => {
  const parsed = parseMeetings('{ count: 2 }', 'perMeeting: 10');
  if (!parsed.ok) throw new Error('expected a valid scenario');
  const [one, three, unknown] = [1, { publishers: 3 }, undefined].map(
    (subscribe) => withVerificationCost([{ ...parsed.value.groups[0]!, type: 'webrtc', behavior: { subscribe } }], 1)[0]!,
  );
  expect(three!.costMillicores).toBeGreaterThan(2 * one!.costMillicores);
  expect(unknown!.costMillicores).toBeGreaterThan(three!.costMillicores);
});
