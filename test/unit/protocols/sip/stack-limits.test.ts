// Tests the resource limits of the SIP stack, and that neither side retains any state when an agent closes while its
// calls are ringing.

import { describe, expect, it } from 'vitest';
import type { SipCall, SipCallEvent, SipIncomingCall } from '../../../../node/protocols/sip/types.ts';
import { describeEvent } from '../../../support/sip/sipstack-calls.ts';
import { agentInit, createSipHarness } from '../../../support/sip/sipstack-harness.ts';
import { SDP } from '../../../support/sip/sipstack-wire.ts';

async function createPair(
  limits: { calls?: number; transactions?: number } = {},
  onInvite: (call: SipIncomingCall) => void = (call) => call.ring(),
) {
  const harness = createSipHarness();
  const callerHost = await harness.host('10.0.0.1');
  const calleeHost = await harness.host('10.0.0.2', { limits });
  const caller = await callerHost.stack.createAgent(agentInit('a', '10.0.0.1'));
  const callee = await calleeHost.stack.createAgent(agentInit('b', '10.0.0.2', { onInvite }));
  const events: string[] = [];
  const invite = (agent = caller, ip = '10.0.0.2', user = 'b'): SipCall =>
    agent.invite({ target: `sip:${user}@${ip}`, sdp: SDP, onEvent: (event: SipCallEvent) => void events.push(describeEvent(event)) });
  return { ...harness, here: callerHost, there: calleeHost, caller, called: callee, events, invite };
}

describe('limits', () => {
  it('an incoming call over the limit is rejected with 503, and counted', async () => {
    const { clock, there: calleeHost, events, invite } = await createPair({ calls: 1 });
    invite();
    invite();
    clock.runTo(1000);
    expect(events).toEqual(['ringing 180', 'failed unavailable 503 Service Unavailable']);
    expect(calleeHost.counts.get('overload')).toBe(1);
  });

  it('an outgoing call over the limit fails asynchronously', async () => {
    const { clock, there: calleeHost, called: callee, events, invite } = await createPair({ calls: 1 });
    invite(callee, '10.0.0.1', 'a');
    invite(callee, '10.0.0.1', 'a');
    expect(events).toEqual([]);
    clock.runTo(1);
    expect(events).toEqual(['failed overload too many calls']);
    expect(calleeHost.counts.get('overload')).toBe(1);
  });

  it('evicts transactions that only absorb retransmissions, even behind one that is still ringing', async () => {
    const { clock, there: calleeHost, caller, events, invite } = await createPair({ transactions: 3 });
    invite();
    const statuses: (number | null)[] = [];
    for (let round = 1; round <= 10; round++) {
      caller.request({ method: 'OPTIONS', target: 'sip:b@10.0.0.2', onResult: ({ status }) => void statuses.push(status) });
      clock.runTo(round * 100);
    }
    expect(statuses).toEqual(Array(10).fill(200));
    expect(events).toEqual(['ringing 180']);
    expect(calleeHost.stack.gauges().transactions).toBe(3);
    expect(calleeHost.counts.get('overload')).toBe(8);
  });

  it('rejects requests with 503 if no transaction can be evicted', async () => {
    const { clock, events, invite } = await createPair({ transactions: 2 });
    for (let call = 0; call < 3; call++) invite();
    clock.runTo(100);
    expect(events.filter((event) => event.startsWith('ringing'))).toHaveLength(2);
    expect(events).toContain('failed unavailable 503 Service Unavailable');
  });
});

describe('an incoming call', () => {
  it('keeps its whole INVITE after the receive buffer is reused', async () => {
    const calls: SipIncomingCall[] = [];
    const { clock, invite } = await createPair({}, (call) => void calls.push(call));
    invite();
    clock.runTo(100);
    const { branch, via, body, bodyText } = (calls[0] as SipIncomingCall).request;
    expect([branch, bodyText, Buffer.from(body).toString()]).toEqual([via.branch, SDP, SDP]);
  });
});

describe('an agent that closes', () => {
  it('during an incoming call retains no state, and ignores later retransmissions', async () => {
    const { clock, here: callerHost, there: calleeHost, called: callee, events, invite } = await createPair();
    const call = invite();
    clock.runTo(100);
    callee.close();
    expect(calleeHost.stack.gauges()).toMatchObject({ agents: 0, calls: 0, transactions: 0 });
    call.hangUp();
    clock.runTo(40_000);
    expect(events).toEqual(['ringing 180', 'failed cancelled no final response']);
    expect(callerHost.stack.gauges()).toMatchObject({ calls: 0, transactions: 0 });
    expect(clock.waiting()).toBe(0);
  });

  it('during an outgoing call keeps the INVITE for 64 * T1, and hangs up if it is answered in that time', async () => {
    const calls: SipIncomingCall[] = [];
    const {
      clock,
      here: callerHost,
      there: calleeHost,
      caller,
      invite,
    } = await createPair({}, (call) => {
      calls.push(call);
      call.listen(() => {});
      call.ring();
    });
    invite();
    invite();
    clock.runTo(100);
    caller.close();
    clock.runTo(20_000);
    calls[0]?.answer(SDP);
    clock.runTo(20_100);
    expect(callerHost.counts.get('forked-answer')).toBe(1);
    expect(calls[0]?.state()).toBe('over');
    clock.runTo(60_000);
    expect(callerHost.stack.gauges()).toMatchObject({ agents: 0, calls: 0, transactions: 0 });
    calls[1]?.reject(480);
    clock.runTo(120_000);
    expect(calleeHost.stack.gauges()).toMatchObject({ calls: 0, transactions: 0 });
    expect(clock.waiting()).toBe(0);
  });
});

describe('a stack with a target allowlist', () => {
  it('fails a call to another host, and does not follow a redirect or a Contact to one', async () => {
    const harness = createSipHarness();
    const sentTo = new Set<string>();
    harness.network.onSent = (_text, from, to) => void (from.host === '10.0.0.1' && sentTo.add(to.host));
    const admit = (host: string): void => {
      if (host !== '10.0.0.2') throw new Error(`${host} is no target`);
    };
    const callerHost = await harness.host('10.0.0.1', { admit });
    const calleeHost = await harness.host('10.0.0.2', {
      local: { host: '10.0.0.2', port: 5060, transport: 'udp', advertisedHost: '10.0.0.8' },
    });
    const caller = await callerHost.stack.createAgent(agentInit('a', '10.0.0.1'));
    await calleeHost.stack.createAgent(
      agentInit('moved', '10.0.0.2', { onInvite: (call) => call.reject(302, '', [['Contact', '<sip:x@10.0.0.7>']]) }),
    );
    await calleeHost.stack.createAgent(agentInit('elsewhere', '10.0.0.2', { onInvite: (call) => call.answer(SDP) }));
    const events: string[] = [];
    const call = (target: string) => caller.invite({ target, sdp: SDP, onEvent: (event) => void events.push(describeEvent(event)) });
    call('sip:b@10.0.0.9');
    call('sip:moved@10.0.0.2');
    harness.clock.runTo(100);
    expect(events).toEqual(['failed not-admitted 10.0.0.9 is no target', 'failed not-admitted 10.0.0.7 is no target']);
    const established = call('sip:elsewhere@10.0.0.2');
    harness.clock.runTo(200);
    established.hangUp();
    harness.clock.runTo(300);
    expect(events.slice(2)).toEqual(['answered 200', 'ended by local']);
    expect(callerHost.counts.get('send-failed')).toBe(1);
    expect([...sentTo]).toEqual(['10.0.0.2']);
  });
});
