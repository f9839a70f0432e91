// Tests the protocol-independent behavior of conference participants (node/protocols/calls) with mock signaling and media and a
// manual clock. The transcripts specify the expected behavior.

import { describe, expect, it } from 'vitest';
import { type CallHarness, type CallHarnessInit, startCallHarness } from '../../../support/media/call-harness.ts';

/** Returns a harness whose first call was answered after 200 ms, with media open immediately. */
async function inCall(init: CallHarnessInit = {}): Promise<CallHarness> {
  const lab = await startCallHarness(init);
  await lab.advance(200);
  answer(lab);
  return lab;
}

function answer(lab: CallHarness): void {
  lab.call().callListener.answered(lab.nowMs(), 200);
  lab.call().callListener.opened(lab.nowMs());
}

describe('in a call', () => {
  it('steps run in sequence', async () => {
    const steps = [{ talk: '1s' }, { mute: '2s' }, { hold: '3s' }, { dtmf: '1#' }, { wave: 'hello' }, { leave: true }];
    const lab = await inCall({ behavior: { do: steps } });
    await lab.advance(3000);
    lab.call().received = 1;
    lab.call().completeRequest();
    await lab.advance(3000);
    lab.call().completeRequest();
    await lab.advance(200);
    lab.call().completeRequest();
    lab.call().callListener.ended('local', '');
    await lab.advance(0);
    expect(lab.transcript).toEqual([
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
    expect(Object.fromEntries(lab.samples)).toEqual({
      'made_calls out': [1],
      made_call_setup: [200],
      made_calls_active: [1, -1],
      made_call_duration: [6200],
      'made_call_failed out': [0],
    });
  });

  it('the PIN is sent first, digit by digit if media cannot carry DTMF', async () => {
    const lab = await inCall({
      keysInMedia: false,
      behavior: { pin: { digits: '${meeting.passcode}#', after: '1s' }, do: [{ wave: 'in' }] },
    });
    await lab.advance(1000);
    for (let key = 0; key < 3; key++) {
      await lab.advance(10);
      lab.call().completeRequest();
      await lab.advance(240);
    }
    // Each digit has a duration.
    expect(lab.transcript.slice(3)).toEqual(['1200 call 1: key 4', '1450 call 1: key 7', '1700 call 1: key #', '1950 call 1: wave in']);
  });

  it('an early PIN is sent during early media', async () => {
    const lab = await startCallHarness({ behavior: { pin: { digits: '47#', after: '1s', early: true }, do: [{ wave: 'in' }] } });
    lab.call().callListener.earlyMedia(lab.nowMs(), 0);
    await lab.advance(1500);
    lab.call().callListener.answered(lab.nowMs(), 1500);
    lab.call().callListener.opened(lab.nowMs());
    expect(lab.transcript.slice(1)).toEqual([
      '0 call 1: media start',
      '1000 call 1: press 47#',
      '1500 call 1: media start',
      '1500 joined',
      '1500 call 1: wave in',
    ]);
  });

  it('an early PIN is sent after the answer if the answer arrives first', async () => {
    const lab = await startCallHarness({ behavior: { pin: { digits: '47#', after: '1s', early: true } } });
    lab.call().callListener.earlyMedia(lab.nowMs(), 0);
    await lab.advance(200);
    lab.call().callListener.answered(lab.nowMs(), 200);
    lab.call().callListener.opened(lab.nowMs());
    await lab.advance(2000);
    expect(lab.transcript.filter((line) => line.includes('press'))).toEqual(['1200 call 1: press 47#']);
  });

  it('a rejoin does not wait indefinitely for the teardown, and reports that it was not acknowledged', async () => {
    const lab = await inCall({ behavior: { do: [{ talk: '1s' }, { rejoin: '2s' }] } });
    const [first] = lab.calls;
    await lab.advance(4500);
    first?.callListener.hangUpUnanswered('no answer to BYE');
    first?.callListener.ended('local', '');
    expect(lab.transcript.slice(-3)).toEqual([
      '2200 call 1: media close',
      '4200 dial, due 4200',
      '4700 failed goodbye-lost: no answer to BYE',
    ]);
    expect(lab.samples.get('made_call_failed out')).toEqual([0]);
  });

  it('an unanswered request times out, and its late response has no effect', async () => {
    const lab = await inCall({ behavior: { do: [{ wave: 'one' }, { talk: '1m' }, { wave: 'two' }], media: { firstPacketWithin: '1h' } } });
    await lab.advance(40_000);
    lab.call().completeRequest();
    await lab.advance(59_999);
    expect(lab.transcript.at(-1)).toBe('200 call 1: wave one');
    await lab.advance(1);
    expect(lab.transcript.at(-1)).toBe('100200 call 1: wave two');
  });

  it('a rejected in-call request is reported, and the call continues', async () => {
    const lab = await inCall({ behavior: { do: [{ wave: 'one' }, { wave: 'two' }] } });
    lab.call().callListener.requestRejected('wave-refused', 'no arms');
    lab.call().completeRequest();
    expect(lab.transcript.slice(-2)).toEqual(['200 failed wave-refused: no arms', '200 call 1: wave two']);
    expect(lab.samples.get('made_failures wave-refused')).toEqual([1]);
  });

  it('`repeat` restarts the steps, and `rejoin` calls again', async () => {
    const lab = await inCall({ behavior: { do: [{ talk: '1s' }, { rejoin: '5s' }], repeat: true } });
    await lab.advance(1000);
    lab.call().callListener.ended('local', '');
    await lab.advance(5000);
    answer(lab);
    await lab.advance(1000);
    expect(lab.transcript.filter((line) => /dial|hang up|failed/.test(line))).toEqual([
      '0 dial, due 0',
      '1200 call 1: hang up',
      '6200 dial, due 6200',
      '7200 call 2: hang up',
    ]);
  });
});

describe('media', () => {
  it('may open after the answer, and steps and `joined` wait for it', async () => {
    const lab = await startCallHarness({ behavior: { joinedWhen: 'media', do: [{ wave: 'in' }] } });
    lab.call().callListener.answered(lab.nowMs(), 0);
    await lab.advance(300);
    lab.call().callListener.opened(lab.nowMs());
    await lab.advance(20);
    lab.call().firstPacket();
    expect(lab.transcript.slice(1)).toEqual(['300 call 1: media start', '300 call 1: wave in', '320 joined']);
  });

  it('may arrive before the answer, but the endpoint joins only after the answer', async () => {
    const lab = await startCallHarness({ behavior: { joinedWhen: 'media', media: { firstPacketWithin: '1s' } } });
    await lab.advance(300);
    lab.call().callListener.earlyMedia(lab.nowMs(), 300);
    await lab.advance(50);
    lab.call().firstPacket();
    expect(lab.samples.get('made_early_media')).toEqual([350]);
    lab.call().received = 20;
    lab.call().callListener.answered(lab.nowMs(), 350);
    lab.call().callListener.opened(lab.nowMs());
    lab.call().firstPacket();
    await lab.advance(1000);
    expect(lab.transcript.slice(1, 5)).toEqual([
      '300 call 1: media start',
      '350 call 1: media start',
      '350 joined',
      '1350 failed media-silent: no packet within 1000 ms',
    ]);
  });

  it('that never opens is reported as silent, measured from the answer', async () => {
    const lab = await startCallHarness({ behavior: { media: { firstPacketWithin: '3s' } } });
    await lab.advance(500);
    lab.call().callListener.answered(lab.nowMs(), 500);
    await lab.advance(3000);
    expect(lab.transcript.slice(1)).toEqual([
      '3500 failed media-silent: no packet within 3000 ms; the call was answered, but signaling has not opened the media',
      '3500 call 1: media leave',
      '3500 call 1: hang up',
    ]);
  });

  it('that is not open when the endpoint leaves counts the call as neither successful nor failed', async () => {
    const lab = await startCallHarness();
    lab.call().callListener.answered(lab.nowMs(), 0);
    await lab.advance(3000);
    await lab.leave('now');
    expect([lab.samples.get('made_calls_unanswered'), lab.samples.get('made_call_failed out')]).toEqual([[1], undefined]);
  });

  it('that stops is reported as lost, unless no packets are expected', async () => {
    const lab = await inCall({ behavior: { media: { firstPacketWithin: '1s', silenceMax: '2s' } } });
    const call = lab.call();
    call.received = 50;
    await lab.advance(1000);
    call.isExpecting = false;
    await lab.advance(2000);
    // Packets are expected again just before the next check, which must not count as two seconds of silence.
    await lab.advance(1990);
    call.isExpecting = true;
    await lab.advance(10);
    expect(lab.transcript.join()).not.toContain('failed');
    await lab.advance(2000);
    expect(lab.transcript).toContain('7200 failed media-lost: no packet within 2000 ms');
  });

  it('that cannot be negotiated ends the call with one cause', async () => {
    const lab = await startCallHarness();
    lab.call().callListener.answered(lab.nowMs(), 0);
    lab.call().callListener.unusable('no-codec', 'G.729 only');
    lab.call().callListener.ended('remote', '');
    await lab.advance(60_000);
    expect(lab.transcript.slice(1)).toEqual([
      '0 failed no-codec: G.729 only',
      '0 call 1: media leave',
      '0 call 1: hang up',
      '0 call 1: media close',
      '0 close',
      '0 gone',
    ]);
    expect(lab.samples.get('made_call_failed out')).toEqual([1]);
  });
});

describe('a call that fails', () => {
  const refusal = { side: 'target', cause: 'busy', detail: 'Busy Here' } as const;

  it('ends the session, or is retried with backoff and not before Retry-After', async () => {
    const lab = await startCallHarness({ behavior: { redial: { attempts: 2, wait: '1s', factor: 3 } } });
    for (const retryAfterMs of [null, 7000, null]) {
      lab.call().callListener.failed({ ...refusal, retryAfterMs });
      await lab.advance(8000);
    }
    expect(lab.transcript.filter((line) => /dial|failed|gone/.test(line))).toEqual([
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
    const lab = await startCallHarness({ behavior: { redial: { attempts: 1, wait: '1s' }, do: [{ rejoin: '1s' }] } });
    for (let round = 0; round < 2; round++) {
      lab.call().callListener.failed({ ...refusal, retryAfterMs: null });
      await lab.advance(1000);
      answer(lab);
      lab.call().callListener.ended('local', '');
      await lab.advance(1000);
    }
    expect(lab.calls).toHaveLength(5);
  });

  it('is reported as a lost session, and a local hang-up as a finished one', async () => {
    const lab = await startCallHarness({ behavior: { joinedWhen: 'answered', redial: { wait: '1s' } } });
    const answer = (): void => {
      lab.call().callListener.answered(lab.nowMs(), 5);
      lab.call().callListener.opened(lab.nowMs());
    };
    answer();
    lab.call().callListener.ended('remote', 'BYE');
    await lab.advance(1000);
    answer();
    await lab.leave('now');
    expect(lab.sessions).toEqual(['up', 'lost', 'up', 'over']);
  });

  it('with an answer timeout is canceled', async () => {
    const lab = await startCallHarness({ behavior: { answerTimeout: '9s' } });
    lab.call().callListener.ringing(40);
    await lab.advance(9000);
    lab.call().callListener.failed({ ...refusal, cause: 'cancelled', retryAfterMs: null });
    await lab.advance(0);
    expect(lab.transcript.slice(1)).toEqual([
      '9000 failed no-answer: no final response within 9000 ms',
      '9000 call 1: hang up',
      '9000 call 1: media close',
      '9000 close',
      '9000 gone',
    ]);
    expect(lab.samples.get('made_ringing')).toEqual([40]);
  });

  it.each([
    ['remote', undefined, 'failed dropped: bye'],
    ['remote', 'normal', 'call 1: media close'],
    ['timeout', 'normal', 'failed ended-timeout: bye'],
  ])('ended by %s, peerHangUp %s: %s', async (by, peerHangUp, told) => {
    const lab = await inCall({ behavior: { peerHangUp } });
    lab.call().callListener.ended(by, 'bye');
    expect(lab.transcript[3]).toBe(`200 ${told}`);
  });

  it('is never placed when the signaling cannot be opened', async () => {
    const lab = await startCallHarness({ openError: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) });
    expect(lab.transcript).toEqual(['0 failed connect-refused: refused', '0 close', '0 gone']);
  });
});

describe('a callee', () => {
  it('rings, answers after a delay, is busy during the call, and accepts the next one', async () => {
    const lab = await startCallHarness({ isCalling: false, behavior: { answer: { after: '2s' } } });
    const first = lab.ring();
    await lab.advance(1000);
    lab.ring();
    await lab.advance(1000);
    first.callListener.answered(lab.nowMs(), 5);
    first.callListener.opened(lab.nowMs());
    first.callListener.ended('remote', '');
    lab.ring();
    expect(lab.transcript).toEqual([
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
    expect([lab.samples.get('made_call_setup'), lab.samples.get('made_call_failed in')]).toEqual([undefined, [0]]);
  });

  it('does not answer a canceled call', async () => {
    const lab = await startCallHarness({ isCalling: false, behavior: { answer: { after: '2s', ring: false } } });
    lab.ring().callListener.failed({ side: 'target', cause: 'cancelled', detail: '', retryAfterMs: null });
    await lab.advance(5000);
    expect(lab.transcript.join()).not.toContain('answer');
  });
});

describe('a participant that leaves', () => {
  it('hangs up and then unregisters; its first call is due once it is registered', async () => {
    const lab = await inCall({ registrar: 'polite' });
    await lab.leave();
    lab.call().callListener.ended('local', '');
    await lab.advance(50);
    expect(lab.transcript).toEqual([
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
    const lab = await inCall({ registrar: 'silent', graceMs: 1000 });
    await lab.leave();
    await lab.advance(1000);
    expect(lab.transcript.filter((line) => /unregister|gone/.test(line))).toEqual(['800 unregister', '1100 gone']);
  });

  it('stops immediately on request', async () => {
    const lab = await inCall({ registrar: 'silent' });
    await lab.leave('now');
    expect(lab.transcript.slice(-2)).toEqual(['200 close', '200 gone']);
  });
});

it('a call that is still ringing when the caller leaves has no outcome', async () => {
  const lab = await startCallHarness();
  await lab.advance(1000);
  await lab.leave();
  lab.call().callListener.failed({ cause: 'cancelled', detail: '', side: 'target', retryAfterMs: null });
  await lab.advance(0);
  expect(lab.samples.get('made_calls_unanswered')).toEqual([1]);
  expect(lab.samples.has('made_call_failed out')).toBe(false);
});

describe('an unanswered call', () => {
  it('is not a failure for a callee when it is withdrawn', async () => {
    const lab = await startCallHarness({ isCalling: false });
    lab.ring().callListener.canceled();
    expect(lab.transcript.join()).not.toContain('failed');
    expect([lab.samples.get('made_calls_unanswered'), lab.samples.get('made_call_failed out')]).toEqual([[1], undefined]);
  });

  it.each([
    ['rings', true, undefined],
    ['gets no response', false, [1]],
  ])('when its caller leaves while it %s', async (_, isRinging, failed) => {
    const lab = await startCallHarness();
    for (const at of [10, 500]) if (isRinging) lab.call().callListener.ringing(at);
    await lab.advance(20_000);
    await lab.leave();
    lab.call().callListener.ended('local', '');
    expect(lab.samples.get('made_call_failed out')).toEqual(failed);
    expect(lab.samples.get('made_ringing')).toEqual(isRinging ? [10] : undefined);
  });
});
