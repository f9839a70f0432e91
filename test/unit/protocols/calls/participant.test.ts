// Tests the protocol-independent behavior of conference participants (node/protocols/calls) with mock signaling and media and a
// manual clock. The transcripts specify the expected behavior.

import { describe, expect, it } from 'vitest';
import { type CallHarness, type CallHarnessInit, startCallHarness } from '../../../support/media/call-harness.ts';

/** Returns a harness whose first call was answered after 200 ms, with media open immediately. */
async function inCall(init: CallHarnessInit = {}): Promise<CallHarness> {
  const harness = await startCallHarness(init);
  await harness.advance(200);
  answer(harness);
  return harness;
}

function answer(harness: CallHarness): void {
  harness.call().callListener.answered(harness.nowMs(), 200);
  harness.call().callListener.opened(harness.nowMs());
}

describe('in a call', () => {
  it('steps run in sequence', async () => {
    const steps = [{ talk: '1s' }, { mute: '2s' }, { hold: '3s' }, { dtmf: '1#' }, { wave: 'hello' }, { leave: true }];
    const harness = await inCall({ behavior: { do: steps } });
    await harness.advance(3000);
    harness.call().received = 1;
    harness.call().completeRequest();
    await harness.advance(3000);
    harness.call().completeRequest();
    await harness.advance(200);
    harness.call().completeRequest();
    harness.call().callListener.ended('local', '');
    await harness.advance(0);
    expect(harness.transcript).toEqual([
      '0 dial, due 0',
      '200 call 1: media start',
      '200 joined',
      '1200 call 1: mute',
      '3200 call 1: unmute',
      '3200 call 1: hold',
      '6200 call 1: resume',
      '6200 call 1: press 1#',
      '6400 call 1: wave hello',
      '6400 call 1: media leave',
      '6400 call 1: hang up',
      '6400 call 1: media close',
      '6400 close',
      '6400 gone',
    ]);
    expect(Object.fromEntries(harness.samples)).toEqual({
      'made_calls out': [1],
      made_call_setup: [200],
      made_calls_active: [1, -1],
      made_call_duration: [6200],
      'made_call_failed out': [0],
    });
  });

  it.each([
    ['100ms', undefined],
    ['1s', ['waiting']],
  ])('missing audio after talking for %s has the outcomes %j, however slow the hang-up', async (talk, outcomes) => {
    const harness = await inCall({ behavior: { do: [{ talk }, { leave: true }] } });
    await harness.advance(2000);
    harness.call().callListener.ended('local', '');
    expect(harness.account.end()['audio-in']?.outcomes).toEqual(outcomes);
  });

  it('the PIN is sent first, digit by digit if media cannot carry DTMF', async () => {
    const harness = await inCall({
      keysInMedia: false,
      behavior: { pin: { digits: '${meeting.passcode}#', after: '1s' }, do: [{ wave: 'in' }] },
    });
    await harness.advance(1000);
    for (let key = 0; key < 3; key++) {
      await harness.advance(10);
      harness.call().completeRequest();
      await harness.advance(240);
    }
    // Each digit has a duration.
    expect(harness.transcript.slice(3)).toEqual(['1200 call 1: key 4', '1450 call 1: key 7', '1700 call 1: key #', '1950 call 1: wave in']);
  });

  it('an early PIN is sent during early media', async () => {
    const harness = await startCallHarness({ behavior: { pin: { digits: '47#', after: '1s', early: true }, do: [{ wave: 'in' }] } });
    harness.call().callListener.earlyMedia(harness.nowMs(), 0);
    await harness.advance(1500);
    harness.call().callListener.answered(harness.nowMs(), 1500);
    harness.call().callListener.opened(harness.nowMs());
    expect(harness.transcript.slice(1)).toEqual([
      '0 call 1: media start',
      '1000 call 1: press 47#',
      '1500 call 1: media start',
      '1500 joined',
      '1500 call 1: wave in',
    ]);
  });

  it('an early PIN is sent after the answer if the answer arrives first', async () => {
    const harness = await startCallHarness({ behavior: { pin: { digits: '47#', after: '1s', early: true } } });
    harness.call().callListener.earlyMedia(harness.nowMs(), 0);
    await harness.advance(200);
    harness.call().callListener.answered(harness.nowMs(), 200);
    harness.call().callListener.opened(harness.nowMs());
    await harness.advance(2000);
    expect(harness.transcript.filter((line) => line.includes('press'))).toEqual(['1200 call 1: press 47#']);
  });

  it('reports a hang-up that is still unanswered when the grace period ends', async () => {
    const harness = await inCall({ behavior: { do: [{ talk: '1h' }] } });
    await harness.leave();
    await harness.advance(30_000);
    expect(harness.transcript.filter((line) => line.includes('goodbye-lost'))).toHaveLength(1);
  });

  it('a rejoin does not wait indefinitely for the teardown, and reports that it was not acknowledged', async () => {
    const harness = await inCall({ behavior: { do: [{ talk: '1s' }, { rejoin: '2s' }] } });
    const [first] = harness.calls;
    await harness.advance(4500);
    first?.callListener.hangUpFailed({ cause: 'goodbye-lost', detail: 'no answer to BYE', side: 'target' });
    first?.callListener.ended('local', '');
    expect(harness.transcript.slice(-3)).toEqual([
      '2200 call 1: media close',
      '4200 dial, due 4200',
      '4700 failed goodbye-lost: no answer to BYE',
    ]);
    expect(harness.samples.get('made_call_failed out')).toEqual([0]);
  });

  it('an unanswered request times out, and its late response has no effect', async () => {
    const harness = await inCall({
      behavior: { do: [{ wave: 'one' }, { talk: '1m' }, { wave: 'two' }], media: { firstPacketTimeout: '1h' } },
    });
    await harness.advance(40_000);
    harness.call().completeRequest();
    await harness.advance(59_999);
    expect(harness.transcript.at(-1)).toBe('200 call 1: wave one');
    await harness.advance(1);
    expect(harness.transcript.at(-1)).toBe('100200 call 1: wave two');
  });

  it('a rejected in-call request is reported, and the call continues', async () => {
    const harness = await inCall({ behavior: { do: [{ wave: 'one' }, { wave: 'two' }] } });
    harness.call().callListener.requestRejected('wave-refused', 'no arms');
    harness.call().completeRequest();
    expect(harness.transcript.slice(-2)).toEqual(['200 failed wave-refused: no arms', '200 call 1: wave two']);
    expect(harness.samples.get('made_failures wave-refused')).toEqual([1]);
  });

  it('`repeat` restarts the steps, and `rejoin` calls again', async () => {
    const harness = await inCall({ behavior: { do: [{ talk: '1s' }, { rejoin: '5s' }], repeat: true } });
    await harness.advance(1000);
    harness.call().callListener.ended('local', '');
    await harness.advance(5000);
    answer(harness);
    await harness.advance(1000);
    expect(harness.transcript.filter((line) => /dial|hang up|failed/.test(line))).toEqual([
      '0 dial, due 0',
      '1200 call 1: hang up',
      '6200 dial, due 6200',
      '7200 call 2: hang up',
    ]);
  });
});

describe('media', () => {
  it('may open after the answer, and steps and `joined` wait for it', async () => {
    const harness = await startCallHarness({ behavior: { joinedWhen: 'media', do: [{ wave: 'in' }] } });
    harness.call().callListener.answered(harness.nowMs(), 0);
    await harness.advance(300);
    harness.call().callListener.opened(harness.nowMs());
    await harness.advance(20);
    harness.call().firstPacket();
    expect(harness.transcript.slice(1)).toEqual(['300 call 1: media start', '300 call 1: wave in', '320 joined']);
  });

  it('may arrive before the answer, but the endpoint joins only after the answer', async () => {
    const harness = await startCallHarness({ behavior: { joinedWhen: 'media', media: { firstPacketTimeout: '1s' } } });
    await harness.advance(300);
    harness.call().callListener.earlyMedia(harness.nowMs(), 300);
    await harness.advance(50);
    harness.call().firstPacket();
    expect(harness.samples.get('made_early_media')).toEqual([350]);
    harness.call().received = 20;
    harness.call().callListener.answered(harness.nowMs(), 350);
    harness.call().callListener.opened(harness.nowMs());
    harness.call().firstPacket();
    await harness.advance(1000);
    expect(harness.transcript.slice(1, 5)).toEqual([
      '300 call 1: media start',
      '350 call 1: media start',
      '350 joined',
      '1350 failed media-silent: no packet within 1000 ms',
    ]);
  });

  it('that never opens is reported as silent, measured from the answer', async () => {
    const harness = await startCallHarness({ behavior: { media: { firstPacketTimeout: '3s' } } });
    await harness.advance(500);
    harness.call().callListener.answered(harness.nowMs(), 500);
    await harness.advance(3000);
    expect(harness.transcript.slice(1)).toEqual([
      '3500 failed media-silent: no packet within 3000 ms; the call was answered, but signaling has not opened the media',
      '3500 call 1: media leave',
      '3500 call 1: hang up',
    ]);
  });

  it('that is not open when the endpoint leaves counts the call as neither successful nor failed', async () => {
    const harness = await startCallHarness();
    harness.call().callListener.answered(harness.nowMs(), 0);
    await harness.advance(3000);
    await harness.leave('now');
    expect([harness.samples.get('made_calls_unanswered'), harness.samples.get('made_call_failed out')]).toEqual([[1], undefined]);
  });

  it('that stops is reported as lost, unless no packets are expected', async () => {
    const harness = await inCall({ behavior: { media: { firstPacketTimeout: '1s', idleTimeout: '2s' } } });
    const call = harness.call();
    call.received = 50;
    await harness.advance(1000);
    call.isExpecting = false;
    await harness.advance(2000);
    // Packets are expected again just before the next check, which must not count as two seconds of silence.
    await harness.advance(1990);
    call.isExpecting = true;
    await harness.advance(10);
    expect(harness.transcript.join()).not.toContain('failed');
    await harness.advance(2000);
    expect(harness.transcript).toContain('7200 failed media-lost: no packet within 2000 ms');
  });

  it('that cannot be negotiated ends the call with one cause', async () => {
    const harness = await startCallHarness();
    harness.call().callListener.answered(harness.nowMs(), 0);
    harness.call().callListener.unusable('no-codec', 'G.729 only');
    harness.call().callListener.ended('remote', '');
    await harness.advance(60_000);
    expect(harness.transcript.slice(1)).toEqual([
      '0 failed no-codec: G.729 only',
      '0 call 1: media leave',
      '0 call 1: hang up',
      '0 call 1: media close',
      '0 close',
      '0 gone',
    ]);
    expect(harness.samples.get('made_call_failed out')).toEqual([1]);
  });
});

describe('a call that fails', () => {
  const busyFailure = { side: 'target', cause: 'busy', detail: 'Busy Here' } as const;

  it('ends the session, or is retried with backoff and not before Retry-After', async () => {
    const harness = await startCallHarness({ behavior: { redial: { attempts: 2, wait: '1s', factor: 3 } } });
    for (const retryAfterMs of [null, 7000, null]) {
      harness.call().callListener.failed({ ...busyFailure, retryAfterMs });
      await harness.advance(8000);
    }
    expect(harness.transcript.filter((line) => /dial|failed|gone/.test(line))).toEqual([
      '0 dial, due 0',
      '0 failed busy: Busy Here',
      '1000 dial, due 1000',
      '8000 failed busy: Busy Here',
      '15000 dial, due 15000',
      '16000 failed busy: Busy Here',
      '16000 gone',
    ]);
  });

  it('gets all its attempts back after a successful call', async () => {
    const harness = await startCallHarness({ behavior: { redial: { attempts: 1, wait: '1s' }, do: [{ rejoin: '1s' }] } });
    for (let round = 0; round < 2; round++) {
      harness.call().callListener.failed({ ...busyFailure, retryAfterMs: null });
      await harness.advance(1000);
      answer(harness);
      harness.call().callListener.ended('local', '');
      await harness.advance(1000);
    }
    expect(harness.calls).toHaveLength(5);
  });

  it('is reported as a lost session, and a local hang-up as a finished one', async () => {
    const harness = await startCallHarness({ behavior: { joinedWhen: 'answered', redial: { wait: '1s' } } });
    const answer = (): void => {
      harness.call().callListener.answered(harness.nowMs(), 5);
      harness.call().callListener.opened(harness.nowMs());
    };
    answer();
    harness.call().callListener.ended('remote', 'BYE');
    await harness.advance(1000);
    answer();
    await harness.leave('now');
    expect(harness.sessions).toEqual(['up', 'lost', 'up', 'over']);
  });

  it.each([
    [0, true],
    [600, false],
  ])('whose answer is 500 ms late, is uncertain by %i ms and overtakes the timer, has failed: %s', async (uncertaintyMs, hasFailed) => {
    const harness = await startCallHarness({ behavior: { answerTimeout: '9s' } });
    harness.call().callListener.answered(harness.nowMs(), 9500, { generatorDelayMs: 0, uncertaintyMs });
    expect(harness.transcript.some((line) => line.includes('failed no-answer'))).toBe(hasFailed);
  });

  it('with an answer timeout is canceled', async () => {
    const harness = await startCallHarness({ behavior: { answerTimeout: '9s' } });
    harness.call().callListener.ringing(40);
    await harness.advance(9000);
    harness.call().callListener.failed({ ...busyFailure, cause: 'cancelled', retryAfterMs: null });
    await harness.advance(0);
    expect(harness.transcript.slice(1)).toEqual([
      '9000 failed no-answer: no final response within 9000 ms',
      '9000 call 1: hang up',
      '9000 call 1: media close',
      '9000 close',
      '9000 gone',
    ]);
    expect(harness.samples.get('made_ringing')).toEqual([40]);
  });

  it.each([
    ['remote', undefined, 'failed dropped: bye'],
    ['remote', 'normal', 'call 1: media close'],
    ['timeout', 'normal', 'failed ended-timeout: bye'],
  ])('ended by %s, peerHangUp %s: %s', async (by, peerHangUp, expectedLine) => {
    const harness = await inCall({ behavior: { peerHangUp } });
    harness.call().callListener.ended(by, 'bye');
    expect(harness.transcript[3]).toBe(`200 ${expectedLine}`);
  });

  it('is never placed when the signaling cannot be opened', async () => {
    const harness = await startCallHarness({ openError: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) });
    expect(harness.transcript).toEqual(['0 failed connect-refused: refused', '0 close', '0 gone']);
  });
});

describe('a callee', () => {
  it('rings, answers after a delay, is busy during the call, and accepts the next one', async () => {
    const harness = await startCallHarness({ isCalling: false, behavior: { answer: { after: '2s' } } });
    const first = harness.ring();
    await harness.advance(1000);
    harness.ring();
    await harness.advance(1000);
    first.callListener.answered(harness.nowMs(), 5);
    first.callListener.opened(harness.nowMs());
    first.callListener.ended('remote', '');
    harness.ring();
    expect(harness.transcript).toEqual([
      '0 joined',
      '0 call 1: ring',
      '1000 call 2: hang up',
      '2000 call 1: answer',
      '2000 call 1: media start',
      '2000 joined',
      '2000 call 1: media close',
      '2000 call 3: ring',
    ]);
    // Setup time is recorded only for callers, and a remote hang-up is normal for a callee.
    expect([harness.samples.get('made_call_setup'), harness.samples.get('made_call_failed in')]).toEqual([undefined, [0]]);
  });

  it('does not answer a canceled call', async () => {
    const harness = await startCallHarness({ isCalling: false, behavior: { answer: { after: '2s', ring: false } } });
    harness.ring().callListener.failed({ side: 'target', cause: 'cancelled', detail: '', retryAfterMs: null });
    await harness.advance(5000);
    expect(harness.transcript.join()).not.toContain('answer');
  });
});

describe('a participant that leaves', () => {
  it('hangs up and then unregisters; its first call is due once it is registered', async () => {
    const harness = await inCall({ registrar: 'polite' });
    await harness.leave();
    harness.call().callListener.ended('local', '');
    await harness.advance(50);
    expect(harness.transcript).toEqual([
      '0 register',
      '0 dial, due 0',
      '200 call 1: media start',
      '200 joined',
      '200 call 1: media leave',
      '200 call 1: hang up',
      '200 call 1: media close',
      '200 unregister',
      '250 close',
      '250 gone',
    ]);
  });

  it('waits no longer than the graceful stop for an unresponsive peer and registrar', async () => {
    const harness = await inCall({ registrar: 'silent', graceMs: 1000 });
    await harness.leave();
    await harness.advance(1000);
    expect(harness.transcript.filter((line) => /unregister|gone/.test(line))).toEqual(['800 unregister', '1100 gone']);
  });

  it('stops immediately on request', async () => {
    const harness = await inCall({ registrar: 'silent' });
    await harness.leave('now');
    expect(harness.transcript.slice(-2)).toEqual(['200 close', '200 gone']);
  });
});

it('a call that is still ringing when the caller leaves has no outcome', async () => {
  const harness = await startCallHarness();
  await harness.advance(1000);
  await harness.leave();
  harness.call().callListener.failed({ cause: 'cancelled', detail: '', side: 'target', retryAfterMs: null });
  await harness.advance(0);
  expect(harness.samples.get('made_calls_unanswered')).toEqual([1]);
  expect(harness.samples.has('made_call_failed out')).toBe(false);
});

describe('an unanswered call', () => {
  it('fails if its caller leaves at the moment of its timeout', async () => {
    const harness = await startCallHarness();
    harness.call().callListener.ringing(10);
    await harness.advance(59_990);
    await harness.leave();
    harness.call().callListener.ended('local', '');
    expect(harness.samples.get('made_call_failed out')).toEqual([1]);
  });

  it('is not a failure for a callee when it is withdrawn', async () => {
    const harness = await startCallHarness({ isCalling: false });
    harness.ring().callListener.canceled();
    expect(harness.transcript.join()).not.toContain('failed');
    expect([harness.samples.get('made_calls_unanswered'), harness.samples.get('made_call_failed out')]).toEqual([[1], undefined]);
  });

  it.each([
    ['rings', true, undefined],
    ['gets no response', false, [1]],
  ])('when its caller leaves while it %s', async (_, isRinging, failed) => {
    const harness = await startCallHarness();
    for (const at of [10, 500]) if (isRinging) harness.call().callListener.ringing(at);
    await harness.advance(20_000);
    await harness.leave();
    harness.call().callListener.ended('local', '');
    expect(harness.samples.get('made_call_failed out')).toEqual(failed);
    expect(harness.samples.get('made_ringing')).toEqual(isRinging ? [10] : undefined);
  });
});

describe('a comma in a PIN', () => {
  const presses = ({ transcript }: CallHarness): string[] => transcript.filter((line) => /press|key/.test(line));

  it('is a pause of two seconds', async () => {
    const harness = await inCall({ behavior: { pin: { digits: '1#,,2#', after: '100ms' } } });
    await harness.advance(4900);
    expect(presses(harness)).toEqual(['300 call 1: press 1#', '4500 call 1: press 2#']);
  });

  it('lasts across the answer', async () => {
    const harness = await startCallHarness({ behavior: { pin: { digits: '1,2,3', early: true } } });
    harness.call().callListener.earlyMedia(harness.nowMs(), 0);
    await harness.advance(3000);
    answer(harness);
    await harness.advance(4000);
    expect(presses(harness)).toEqual(['500 call 1: press 1', '2600 call 1: press 2', '4700 call 1: press 3']);
  });
});
