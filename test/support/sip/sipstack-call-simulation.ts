// Simulates hundreds of calls between two SIP stacks over an in-memory network with seeded loss, duplication and
// reordering. Each call follows a role, and the events of both sides are checked: exactly one final event, nothing
// after it, and no ringing after the answer.

import type { Rng } from '../../../node/base/rng.ts';
import type { SipAgentInit, SipCall, SipCallEvent, SipIncomingCall, SipStackInit } from '../../../node/protocols/sip/types.ts';
import { describeEvent } from './sipstack-calls.ts';
import { agentInit, createSipHarness, lossy, type SimClock } from './sipstack-harness.ts';
import { SDP } from './sipstack-wire.ts';

export const roles = [
  /** The call is answered, and the caller hangs up after a while. */
  'talk',
  /** The call includes re-INVITE, UPDATE and INFO, and the callee hangs up. */
  'busy-talk',
  'refuse',
  /** Rings until the caller gives up. */
  'give-up',
  /** The caller cancels just as the call is answered. */
  'race',
] as const;
export type Role = (typeof roles)[number];

export interface Side {
  readonly role: Role;
  readonly startedAtMs: number;
  readonly events: string[];
  /** Time of the final event, or null before it. */
  endedAtMs: number | null;
}

export interface CallSimulationInit {
  readonly seed: number;
  readonly calls: number;
  readonly loss: number;
  /** Interval in which all datagrams are lost, in ms. */
  readonly cut?: readonly [fromMs: number, toMs: number];
  readonly agent?: Partial<SipAgentInit>;
  readonly stack?: Partial<SipStackInit>;
  /** Period in which calls start, and total duration of the simulation, in ms. */
  readonly startWithinMs: number;
  readonly runMs: number;
}

const RING_TIMEOUT_MS = 60_000;

/** Returns the violations in the event sequence of one side. */
function problemsOf({ events, role }: Side): string[] {
  const ends = events.filter((event) => /^(failed|ended)/.test(event));
  const answered = events.indexOf('answered 200');
  const problems = [
    ...(ends.length === 1 ? [] : [`${ends.length} ends`]),
    ...(ends.length === 0 || events.at(-1) === ends[0] ? [] : ['an event after the end']),
    ...(answered >= 0 && events.lastIndexOf('answered 200') !== answered ? ['answered twice'] : []),
    ...(answered >= 0 && events.slice(answered).some((event) => event.startsWith('ringing')) ? ['ringing after the answer'] : []),
  ];
  return problems.map((problem) => `${role}: ${problem}: ${events.join(', ')}`);
}

export async function simulateCalls(init: CallSimulationInit) {
  const { clock, network, host, rng } = createSipHarness(init.seed);
  const lossyPolicy = lossy(rng, { loss: init.loss, duplicate: 0.1, delayMsMax: 200 });
  const [cutAtMs, healedAtMs] = init.cut ?? [0, 0];
  network.deliveryPolicy = (...datagram) => (clock.nowMs() >= cutAtMs && clock.nowMs() < healedAtMs ? [] : lossyPolicy(...datagram));
  const callerHost = await host('10.0.0.1', init.stack);
  const calleeHost = await host('10.0.0.2', init.stack);
  const callers: Side[] = [];
  const callees: Side[] = [];
  const later = (ms: number, action: () => void): void => void clock.at(clock.nowMs() + ms, action);

  await calleeHost.stack.createAgent(
    agentInit('b', '10.0.0.2', {
      onInvite(call) {
        const role = (call.request.headers.find(({ name }) => name === 'x-role')?.value ?? 'talk') as Role;
        const side: Side = { role, startedAtMs: clock.nowMs(), events: [], endedAtMs: null };
        callees.push(side);
        call.listen((event) => {
          recordEvent(side, event, clock);
          if (event.kind === 'answered' && role === 'busy-talk') {
            later(rng.below(3000), () => call.reinvite(SDP));
            later(20_000 + rng.below(5000), () => call.hangUp());
          }
        });
        playCallee(call, role, rng, later);
      },
      ...init.agent,
    }),
  );
  const caller = await callerHost.stack.createAgent(agentInit('a', '10.0.0.1', init.agent));

  // The stack does not limit the ringing time, so both sides time out themselves.
  const start = (role: Role): void => {
    const side: Side = { role, startedAtMs: clock.nowMs(), events: [], endedAtMs: null };
    callers.push(side);
    const call: SipCall = caller.invite({
      target: 'sip:b@10.0.0.2',
      sdp: SDP,
      headers: [['X-Role', role]],
      onEvent(event) {
        recordEvent(side, event, clock);
        if (event.kind !== 'answered') return;
        if (role === 'busy-talk') {
          later(rng.below(3000), () => call.reinvite(SDP));
          later(rng.below(3000), () => call.update(SDP));
          later(rng.below(9000), () => call.info('text/plain', 'hello'));
        } else later(rng.below(20_000), () => call.hangUp());
      },
    });
    later(RING_TIMEOUT_MS, () => call.state() === 'early' && call.hangUp());
    if (role === 'give-up') later(rng.below(8000), () => call.hangUp());
    if (role === 'race') later(2000 + rng.below(400), () => call.hangUp());
  };
  for (let index = 0; index < init.calls; index++) {
    clock.at(rng.below(init.startWithinMs), () => start(roles[index % roles.length] as Role));
  }
  clock.runTo(init.runMs);
  const gauges = [callerHost.stack.gauges(), calleeHost.stack.gauges()].map(({ calls, transactions }) => ({ calls, transactions }));
  const timersWaiting = clock.waiting();
  await callerHost.stack.close();
  await calleeHost.stack.close();
  return {
    callers,
    called: callees,
    problems: [...callers, ...callees].flatMap(problemsOf),
    gauges,
    timersWaiting,
    count: (kind: string) => (callerHost.counts.get(kind) ?? 0) + (calleeHost.counts.get(kind) ?? 0),
    openSockets: network.openSockets(),
  };
}

function recordEvent(side: Side, event: SipCallEvent, clock: SimClock): void {
  side.events.push(describeEvent(event).replace(/^(failed \S+).*/, '$1'));
  if (event.kind === 'failed' || event.kind === 'ended') side.endedAtMs = clock.nowMs();
  if (event.kind === 'offer') event.offer.answer(SDP);
}

function playCallee(call: SipIncomingCall, role: Role, rng: Rng, later: (ms: number, action: () => void) => void): void {
  later(RING_TIMEOUT_MS, () => call.reject(480));
  later(rng.below(300), () => call.ring(180, { isReliable: true }));
  if (role === 'refuse') later(rng.below(3000), () => call.reject(486));
  else if (role === 'race') later(2000 + rng.below(400), () => call.answer(SDP));
  else if (role !== 'give-up') later(rng.below(3000), () => call.answer(SDP));
}

/** Returns the distinct final events of each role. */
export function finalEventsOf(sides: readonly Side[]): Record<string, string[]> {
  const byRole = roles.map((role) => {
    const ends = sides.filter((side) => side.role === role).map(({ events }) => events.at(-1) ?? 'nothing');
    return [role, [...new Set(ends)].sort()] as const;
  });
  return Object.fromEntries(byRole);
}
