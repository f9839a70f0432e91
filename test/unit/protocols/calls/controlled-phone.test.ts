// Tests a phone that a script controls, on a manual clock: the order of commands and steps, and incoming calls.

import { expect, test } from 'vitest';
import { type CallHarness, startCallHarness } from '../../../support/media/call-harness.ts';

const media = { firstPacketTimeout: '1h' };

function establish(harness: CallHarness): void {
  harness.call().callListener.answered(harness.nowMs(), 0);
  harness.call().callListener.opened(harness.nowMs());
}

const linesOf = ({ transcript }: CallHarness, pattern: RegExp): string[] => transcript.filter((line) => pattern.test(line));

test('commands wait for the answer, the PIN and each other', async () => {
  const harness = await startCallHarness({ isControlled: true, behavior: { media, pin: { digits: '12' } } });
  const results = Promise.all([harness.controls.sendDtmf('345'), harness.controls.setHeld(true), harness.controls.setHeld(false)]);
  await harness.advance(100);
  establish(harness);
  for (const ms of [2000, 50]) {
    await harness.advance(ms);
    harness.call().completeRequest();
  }
  expect(await results).toEqual([true, true, true]);
  expect(linesOf(harness, /press|hold|resume/)).toEqual([
    '600 call 1: press 12',
    '800 call 1: press 345',
    '1100 call 1: hold',
    '2100 call 1: resume',
  ]);
});

test('a command waits for a step, but not for the last talk', async () => {
  const harness = await startCallHarness({ isControlled: true, behavior: { media, do: [{ mute: '1s' }, { talk: '1m' }] } });
  establish(harness);
  void harness.controls.sendDtmf('1');
  await harness.advance(5000);
  void harness.controls.sendDtmf('2');
  expect(linesOf(harness, /mute|press/)).toEqual(['0 call 1: mute', '1000 call 1: unmute', '1000 call 1: press 1', '5000 call 1: press 2']);
});

test('the commands of a dropped call end, and the redialed call stays muted', async () => {
  const harness = await startCallHarness({ isControlled: true, behavior: { media, redial: { attempts: 1, wait: '1s' } } });
  establish(harness);
  harness.controls.setMuted(true);
  const results = Promise.all([harness.controls.setHeld(true), harness.controls.sendDtmf('1')]);
  harness.call().callListener.ended('remote', 'BYE');
  expect(await results).toEqual([false, false]);
  await harness.advance(1000);
  expect(linesOf(harness, /mute|press/)).toEqual(['0 call 1: mute', '1000 call 2: mute']);
});

test('an incoming call rings until the script answers, and is the only call of the session', async () => {
  const harness = await startCallHarness({ isControlled: true, isCalling: false, registrar: 'polite', behavior: { media } });
  const first = harness.ring();
  await harness.advance(3000);
  const answered = harness.controls.answer();
  await harness.advance(0);
  establish(harness);
  expect(await answered).toBe(true);
  first.callListener.ended('remote', 'BYE');
  await harness.advance(0);
  harness.ring();
  await harness.advance(50);
  expect(linesOf(harness, /ring|answer|hang up|gone|failed/)).toEqual([
    '0 call 1: ring',
    '3000 call 1: answer',
    '3000 call 2: hang up',
    '3050 gone',
  ]);
});

test('waiting in vain for a call is a failure of the target', async () => {
  const harness = await startCallHarness({ isControlled: true, isCalling: false, behavior: { answerTimeout: '5s' } });
  const answered = harness.controls.answer();
  await harness.advance(5000);
  expect(await answered).toBe(false);
  expect(linesOf(harness, /failed|gone/)).toEqual(['5000 failed no-call: no incoming call within 5000 ms', '5000 gone']);
  expect(harness.sessions).toEqual(['lost']);
});
