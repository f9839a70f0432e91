// Tests that client transactions with generated branches match late responses exactly until timers K and M fire.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { createSipIdGenerator } from '../../../../../node/protocols/sip/ids.ts';
import { newRequest } from '../../../../../node/protocols/sip/outgoing-request.ts';
import type { SipPath } from '../../../../../node/protocols/sip/path.ts';
import { Stopwatch } from '../../../../../node/protocols/sip/stopwatch.ts';
import { type ClientTransaction, ClientTransactions } from '../../../../../node/protocols/sip/transaction/client-transactions.ts';
import { defaultTimers } from '../../../../../node/protocols/sip/transaction/machine.ts';
import { createSipHarness } from '../../../../support/sip/sipstack-harness.ts';
import { parsedResponse, peerRequest, replyText } from '../../../../support/sip/sipstack-wire.ts';

function createScene() {
  const { clock } = createSipHarness();
  const ids = createSipIdGenerator(createRng(1).float);
  const log: string[] = [];
  const clients = new ClientTransactions({ clock, timers: defaultTimers, countMax: 10, count: (kind) => void log.push(kind) });
  const owner = { onResponse() {}, onNoResponse() {}, terminateUnwantedDialog: () => void log.push('unwanted') };
  const path = { isReliable: false, send: () => true } as unknown as SipPath;
  const receive = (branch: string, method: string, status: number): boolean =>
    clients.receive(parsedResponse(replyText(peerRequest(method, { branch }), status)), clock.nowMs());
  const complete = (method: string): string => {
    const branch = ids.branch();
    const transaction = clients.start(
      branch,
      '',
      path,
      owner,
      newRequest(method, 1, '', '', '', new Stopwatch({ clock, isArrivalExact: true })),
    );
    receive(branch, method, 200);
    if (method === 'INVITE') clients.handOver(transaction as ClientTransaction, owner);
    return branch;
  };
  return { clock, ids, log, clients, receive, complete };
}

describe('lingering client transactions', () => {
  it.each([
    ['BYE', 5_000, 'retransmission-received'],
    ['INVITE', 32_000, 'unwanted'],
  ])('%s matches late responses for %d ms', (method, lingerMs, onSuccess) => {
    const { clock, log, clients, receive, complete } = createScene();
    const branch = complete(method);
    clock.runTo(lingerMs - 1);
    expect([180, 200, 500].map((status) => receive(branch, method, status))).toEqual([true, true, true]);
    expect([log, clients.size]).toEqual([['late-response', onSuccess, 'retransmission-received'], 1]);
    clock.runTo(lingerMs);
    expect([receive(branch, method, 200), clients.size]).toEqual([false, 0]);
  });

  it('matches each of thousands by its whole branch and its method', () => {
    const { ids, log, clients, receive, complete } = createScene();
    const branches = Array.from({ length: 2_100 }, () => complete('BYE'));
    expect([clients.size, log]).toEqual([2_100, []]);
    expect(branches.filter((branch) => !receive(branch, 'BYE', 200))).toEqual([]);
    const known = branches[10] as string;
    const others = [ids.branch(), known.replace('z9', 'z8'), `${known.slice(0, -1)}A`, known.slice(0, -1), 'a'];
    expect(others.filter((branch) => receive(branch, 'BYE', 200))).toEqual([]);
    expect([receive(known, 'INVITE', 200), receive(known, 'CANCEL', 200)]).toEqual([false, false]);
  });
});
