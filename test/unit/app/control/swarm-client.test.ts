// Tests how a command chooses a member and moves on, and the ticket that names the current members.

import { expect, it } from 'vitest';
import { decodeTicket, founderOf } from '../../../../bootstrap/ticket.ts';
import { makeIdentity } from '../../../../node/adapters/identity.ts';
import { currentTicket } from '../../../../node/app/control/current-ticket.ts';
import { makeSwarm } from '../../../../node/app/control/operator.ts';
import { contactsOf, SwarmClient } from '../../../../node/app/control/swarm-client.ts';
import { fail, ok } from '../../../../node/base/errors.ts';
import { type ControlRequest, nodeLeaving } from '../../../../node/runtime/control.ts';
import type { Member } from '../../../../node/runtime/members/member-directory.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

type Condition = 'up' | 'off' | 'exited' | 'isolated' | 'leaving' | 'garbage';

const memberOf = (node: string): Member => ({
  node,
  name: node,
  addresses: [`/dns4/${node}.test/tcp/4001/p2p/${node}`],
  isVoter: true,
  report: null,
});
const never = new Promise<never>(() => {});

/** Each node responds to a command with its own name. */
function createClient(nodes: Record<string, Condition>) {
  const clock = createManualRuntimeClock();
  const responseOf = (node: string, { ask }: ControlRequest): unknown => {
    if (nodes[node] === 'garbage') return { ok: true, value: { members: 7 } };
    if (ask !== 'members') return nodes[node] === 'leaving' ? nodeLeaving : { ok: true, value: node };
    const members = Object.keys(nodes).map(memberOf);
    return { ok: true, value: { runId: 'r1', phase: 'running', hasRoster: true, hasCoordinator: nodes[node] === 'up', members } };
  };
  const dial = async (node: string) => {
    if (nodes[node] === 'off') return never;
    return nodes[node] === 'exited' ? fail({ code: 'QUILT_DIAL_REFUSED', message: `refused (${node}.test:4001)` }) : ok(null);
  };
  const request = async (node: string, _protocol: string, bytes: Uint8Array) => {
    const dialed = await dial(node);
    return dialed.ok ? ok(Buffer.from(JSON.stringify(responseOf(node, JSON.parse(Buffer.from(bytes).toString()))))) : dialed;
  };
  const mesh = { dial, request, learn: () => {}, stop: async () => {} };
  const client = new SwarmClient({ clock, mesh, contacts: Object.keys(nodes).map(memberOf), onMembers: () => {} });
  const outcomeAfter = async (ms: number): Promise<unknown> => {
    let outcome: unknown = 'pending';
    void client.request({ ask: 'order' }).then((result) => {
      outcome = result.ok ? result.value.ok && result.value.value : result.problems.map(({ message }) => message);
    });
    await clock.advance(0);
    await clock.advance(ms);
    return outcome;
  };
  return { clock, outcomeAfter };
}

it('loses no time on members that are powered off, cut off or broken', async () => {
  expect(await createClient({ a: 'off', b: 'isolated', c: 'garbage', d: 'exited', e: 'up' }).outcomeAfter(0)).toBe('e');
});

it('settles for a member without a coordinator during an election', async () => {
  expect(await createClient({ a: 'off', b: 'isolated' }).outcomeAfter(500)).toBe('b');
});

it.each(['off', 'exited', 'leaving'] as const)('moves on to a member that joined later when its own is %s', async (condition) => {
  const nodes: Record<string, Condition> = { a: 'up' };
  const { clock, outcomeAfter } = createClient(nodes);
  expect(await outcomeAfter(0)).toBe('a');
  nodes.b = 'up';
  await clock.advance(2000);
  nodes.a = condition;
  expect(await outcomeAfter(1000)).toBe('b');
});

it('names every address that it tried', async () => {
  expect(await createClient({ a: 'off', b: 'exited' }).outcomeAfter(12_000)).toEqual([
    'tried a at a.test:4001: no response',
    'tried b: refused (b.test:4001)',
  ]);
});

it('issues a ticket with every member, the first founder and a new expiry, however long the addresses are', () => {
  const { operator, ...swarm } = makeSwarm();
  const limits = { expectNodes: 4, witnesses: 1, joinWithinMs: 1000, expiresWallMs: 1, program: 'v'.repeat(64) };
  const first = { ...swarm, ...limits, operatorKey: operator.publicKey, seeds: memberOf('seed').addresses };
  const members = [...'abcd'].map((node) => ({ addresses: [1, 2, 3].map((port) => `/dns4/${'x'.repeat(220)}/tcp/${port}/p2p/${node}`) }));
  const text = currentTicket(first, members, operator, 5000);
  const ticket = decodeTicket(text.ok ? text.value : '', 6000);
  expect(ticket.ok && [founderOf(ticket.value), ...contactsOf(ticket.value).map(({ node }) => node)]).toEqual(['seed', ...'abcd']);
  expect(currentTicket(first, members, makeIdentity(), 5000)).toMatchObject({ problems: [{ code: 'QUILT_ORDER_UNSIGNED' }] });
});
