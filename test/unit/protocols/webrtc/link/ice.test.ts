// Tests two ICE agents with a manual clock, connected by links with delay and loss.

import { expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { IceAgent, type IcePath } from '../../../../../node/protocols/webrtc/link/ice.ts';
import {
  ATTRIBUTE,
  CLASS,
  decodeStun,
  encodeStun,
  errorAttribute,
  isResponse,
  METHOD,
  type StunMessage,
} from '../../../../../node/protocols/webrtc/link/stun.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

function createHarness(roles: readonly [boolean, boolean], seed = 1) {
  const clock = new ManualClock(0);
  const rng = createRng(seed);
  const sideOf = (name: string, isControlling: boolean) => {
    const observed = { wire: 0, lost: [] as string[], requests: [] as StunMessage[] };
    const agent = new IceAgent<IcePath>({
      clock,
      isControlling,
      local: { ufrag: name, password: `${name}'s password` },
      randomBytes: (count) => Buffer.from(Array.from({ length: count }, () => rng.below(256))),
      onSelected(path) {
        observed.wire = path.remote.port;
      },
      onConsentLost: (_, reason) => observed.lost.push(reason),
    });
    return Object.assign(observed, { agent });
  };
  const [one, other] = [sideOf('one', roles[0]), sideOf('other', roles[1])];
  function addWire(port: number, delayMs: number, loss = 0, isRelayed = false, isTcp = false) {
    const pathOf = (from: typeof one, { agent }: typeof one, back: () => IcePath): IcePath => ({
      remote: { host: '127.0.0.1', port },
      priority: port,
      isRelayed,
      isTcp,
      send(bytes) {
        const message = decodeStun(bytes)!;
        if (!isResponse(message)) from.requests.push(message);
        if (rng.float() < wire.loss) return;
        clock.at(clock.nowMs() + delayMs, () => {
          if (isResponse(message)) agent.handleBindingResponse(message, back(), clock.nowMs());
          else if (agent.isAuthenticated(message)) agent.handleBindingRequest(message, back(), clock.nowMs());
        });
      },
    });
    const forward: IcePath = pathOf(one, other, () => back);
    const back: IcePath = pathOf(other, one, () => forward);
    const wire = { loss, forth: forward };
    one.agent.add(forward);
    other.agent.add(back);
    return wire;
  }
  function start(): void {
    one.agent.start(other.agent.local);
    other.agent.start(one.agent.local);
  }
  return { clock, rng, one, other, addWire, start };
}

it.each([
  [true, false],
  [true, true],
  [false, false],
])('agents with controlling roles (%s, %s) agree on roles and one path under loss', async (first, second) => {
  for (let seed = 0; seed < 15; seed++) {
    const { clock, rng, one, other, addWire, start } = createHarness([first, second], seed);
    for (const port of [1, 2, 3]) addWire(port, rng.below(150), 0.2);
    addWire(4, 1, 1);
    start();
    await clock.advance(10_000);
    expect([1, 2, 3], `seed ${seed}`).toContain(one.wire);
    expect([other.wire, other.agent.isControlling], `seed ${seed}`).toEqual([one.wire, !one.agent.isControlling]);
  }
});

it('has a path to a lite peer after one round trip, and nominates it', async () => {
  const { clock, one, other, addWire } = createHarness([true, false]);
  addWire(1, 15);
  one.agent.start(other.agent.local);
  await clock.advance(30);
  expect([one.wire, one.agent.roundTripMs]).toEqual([1, 30]);
  await clock.advance(3_000);
  expect(one.requests.map(({ attributes }) => attributes.has(ATTRIBUTE.useCandidate))).toEqual([false, true]);
});

it.each([
  [0, 1],
  [1, 2],
])('with loss %i on the direct path and a faster relay, selects path %i', async (loss, wire) => {
  const { clock, one, addWire, start } = createHarness([true, false]);
  addWire(1, 80, loss);
  addWire(2, 1, 0, true);
  start();
  await clock.advance(1_000);
  expect(one.wire).toBe(wire);
});

it('checks consent about every five seconds, and stops sending 30 seconds after the last response', async () => {
  const { clock, one, addWire, start } = createHarness([true, false]);
  const wire = addWire(1, 5);
  start();
  await clock.advance(1_000);
  one.requests.length = 0;
  await clock.advance(120_000);
  expect(Math.abs(one.requests.length - 24)).toBeLessThan(4);
  wire.loss = 1;
  await clock.advance(23_900);
  expect(one.lost).toEqual([]);
  await clock.advance(6_200);
  expect(one.lost).toEqual(['expired']);
  one.requests.length = 0;
  await clock.advance(60_000);
  expect(one).toMatchObject({ lost: ['expired'], requests: [] });
});

it('keeps consent for half an hour on a path that loses a quarter each way', async () => {
  const { clock, one, other, addWire, start } = createHarness([true, false]);
  addWire(1, 5, 0.25);
  start();
  await clock.advance(1_800_000);
  expect([one.wire, one.lost, other.lost]).toEqual([1, [], []]);
});

it('accepts a consent revocation only if it is authenticated', async () => {
  const { clock, one, other, addWire, start } = createHarness([true, false]);
  const wire = addWire(1, 5);
  start();
  await clock.advance(1_000);
  wire.loss = 1;
  await clock.advance(6_000);
  for (const [key, lost] of [
    ['a guess', []],
    [other.agent.local.password, ['revoked']],
  ] as const) {
    const rejection = encodeStun(METHOD.binding | CLASS.error, one.requests.at(-1)!.id, [errorAttribute(403, 'Forbidden\x1b')], key);
    one.agent.handleBindingResponse(decodeStun(rejection)!, wire.forth, clock.nowMs());
    expect([one.lost, one.agent.lastRejection]).toEqual([lost, '403 Forbidden']);
  }
});

it.each([
  [0, 1],
  [1, 2],
])('with loss %i on a slow UDP path that is added after a TCP path, selects path %i', async (loss, wire) => {
  const { clock, one, addWire, start } = createHarness([true, false]);
  start();
  addWire(2, 1, 0, false, true);
  await clock.advance(10);
  addWire(1, 600, loss);
  await clock.advance(2_100);
  expect(one.wire).toBe(wire);
});

it('does not retransmit a check over TCP, and loses consent on a silent connection', async () => {
  const { clock, one, other, addWire } = createHarness([true, false]);
  const wire = addWire(1, 1, 1, false, true);
  one.agent.start(other.agent.local);
  await clock.advance(2_500);
  expect(one.requests).toHaveLength(1);
  wire.loss = 0;
  await clock.advance(60_000);
  expect([one.wire, one.lost]).toEqual([1, []]);
  wire.loss = 1;
  await clock.advance(30_000);
  expect(one.lost).toEqual(['expired']);
});
