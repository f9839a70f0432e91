// Tests what a SIP agent remembers for its example.

import { expect, it } from 'vitest';
import type { SipIncomingCall } from '../../../../node/protocols/sip/types.ts';
import { isRetained } from '../../../support/garbage.ts';
import { recordedSession, transcriptOf } from '../../../support/results/recorded-session.ts';
import { agentInit, createSipHarness } from '../../../support/sip/sipstack-harness.ts';
import { SDP } from '../../../support/sip/sipstack-wire.ts';

async function twoPhones(onInvite = (call: SipIncomingCall) => call.answer(SDP)) {
  const { host, clock, network } = createSipHarness();
  const [caller, callee] = [recordedSession(), recordedSession()];
  const agent = await (await host('10.0.0.1')).stack.createAgent(agentInit('ann', '10.0.0.1', { session: caller }));
  await (await host('10.0.0.2')).stack.createAgent(agentInit('bob', '10.0.0.2', { session: callee, onInvite }));
  const wait = (ms = 100): void => clock.runTo(clock.nowMs() + ms);
  const dial = () => {
    const call = agent.invite({ target: 'sip:bob@10.0.0.2', sdp: SDP, onEvent() {} });
    wait();
    return call;
  };
  return { agent, caller, callee, network, dial, wait };
}

it('has both sides of a call, with retransmissions, also after the agent is closed', async () => {
  const { agent, caller, callee, network, dial, wait } = await twoPhones();
  const toLose = new Set(['INV', 'ACK']);
  network.deliveryPolicy = (text) => (toLose.delete(text.slice(0, 3)) ? [] : [1]);
  const call = dial();
  wait(2000);
  call.hangUp();
  wait();
  agent.close();
  expect(transcriptOf(caller.example()).join(' ')).toBe('> INVITE > INVITE again < 200 > ACK < 200 again > ACK again > BYE < 200');
  expect(transcriptOf(callee.example()).join(' ')).toBe('< INVITE > 200 > 200 again < ACK < BYE > 200');
  expect(callee.example()).toMatchObject({
    identifiers: [{ kind: 'callId', value: call.callId }],
    addresses: [{ transport: 'udp', local: '10.0.0.2:5060', remote: '10.0.0.1:5060' }],
  });
  expect(callee.example().events[0]).toMatchObject({ body: expect.stringContaining('m=audio 4000') });
});

it('has the ACK of a 2xx for a re-INVITE that arrives after the call has ended', async () => {
  const { caller, network, dial, wait } = await twoPhones();
  const call = dial();
  network.deliveryPolicy = (text) => [text.startsWith('SIP/2.0 200') && text.includes('CSeq: 2 INVITE') ? 50 : 1];
  call.reinvite(SDP);
  call.hangUp();
  wait();
  expect(transcriptOf(caller.example()).join(' ')).toBe('> INVITE < 200 > ACK > INVITE > BYE < 200 < 200 > ACK');
});

it('has a canceled call', async () => {
  const { caller, callee, dial, wait } = await twoPhones((call) => call.ring());
  dial().hangUp();
  wait();
  expect(transcriptOf(caller.example()).join(' ')).toBe('> INVITE < 180 > CANCEL < 200 < 487 > ACK');
  expect(transcriptOf(callee.example()).join(' ')).toBe('< INVITE > 180 < CANCEL > 200 > 487 < ACK');
});

it('names only the latest call, and a registration first if that has failed since', async () => {
  const { agent, caller, dial, wait } = await twoPhones((call) => call.reject(486));
  const callIds = () => caller.example().identifiers.map(({ value }) => value);
  dial();
  const { callId } = dial();
  expect(callIds()).toEqual([callId]);
  agent.register({ registrar: 'sip:10.0.0.2', expiresS: 60, onState() {} });
  wait();
  expect(callIds()).toEqual([expect.any(String), callId]);
});

it('keeps the start and the end of a long call', async () => {
  const { caller, dial, wait } = await twoPhones();
  const call = dial();
  for (let count = 0; count < 50; count++) call.options();
  wait();
  call.hangUp();
  const transcript = transcriptOf(caller.example());
  expect([transcript[0], transcript.at(-1), transcript.length, caller.example().omittedEvents]).toEqual(['> INVITE', '> BYE', 28, 76]);
});

it.each(['answered', 'unanswered'])('frees the session of a closed agent whose %s transactions remain', async (outcome) => {
  const { host, clock, network } = createSipHarness();
  const { stack } = await host('10.0.0.1');
  await (await host('10.0.0.2')).stack.createAgent(agentInit('bob', '10.0.0.2', { onInvite: (call) => call.answer(SDP) }));
  const loseAll = () => [];
  const callAndLeave = async () => {
    const session = recordedSession();
    const listener = () => void session.example();
    const agent = await stack.createAgent(agentInit('ann', '10.0.0.1', { session, onInvite: listener }));
    const offerSource = { onRequest: listener, onAnswer: listener };
    const call = agent.invite({ target: 'sip:bob@10.0.0.2', sdp: SDP, onEvent: listener, offerSource });
    clock.runTo(clock.nowMs() + 100);
    if (outcome === 'unanswered') network.deliveryPolicy = loseAll;
    agent.register({ registrar: 'sip:10.0.0.2', expiresS: 60, onState: listener });
    call.reinvite(SDP);
    clock.runTo(clock.nowMs() + 100);
    call.hangUp();
    clock.runTo(clock.nowMs() + 2000);
    agent.close();
    return new WeakRef(session);
  };
  expect(await isRetained(await callAndLeave())).toBe(false);
  expect(stack.gauges().transactions).toBeGreaterThan(0);
});

it('frees an ended call whose session timer was due together with that of another', async () => {
  const { host, clock } = createSipHarness();
  const sessionExpiresMs = 1_800_000;
  const callee = agentInit('bob', '10.0.0.2', { sessionExpiresMs, onInvite: (call) => call.answer(SDP) });
  await (await host('10.0.0.2')).stack.createAgent(callee);
  const agent = await (await host('10.0.0.1')).stack.createAgent(agentInit('ann', '10.0.0.1', { sessionExpiresMs }));
  const dial = () => new WeakRef(agent.invite({ target: 'sip:bob@10.0.0.2', sdp: SDP, onEvent() {} }));
  const [ended, continuing] = [dial(), dial()];
  clock.runTo(clock.nowMs() + 100);
  ended.deref()?.hangUp();
  clock.runTo(clock.nowMs() + 100);
  expect([await isRetained(ended), await isRetained(continuing)]).toEqual([false, true]);
});
