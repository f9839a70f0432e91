// Runs one SIP transaction on a manual clock, over a path that only records what is sent. The transcript shows when
// messages are sent, events are reported and the transaction is removed. Time advances in the 5 ms steps of the stack's
// timer wheel.

import { newRequest } from '../../../node/protocols/sip/outgoing-request.ts';
import type { SipPath, SipPort } from '../../../node/protocols/sip/path.ts';
import { Stopwatch } from '../../../node/protocols/sip/stopwatch.ts';
import { type ClientTransactionOwner, ClientTransactions } from '../../../node/protocols/sip/transaction/client-transactions.ts';
import { defaultTimers } from '../../../node/protocols/sip/transaction/machine.ts';
import { type ServerTransactionOwner, ServerTransactions } from '../../../node/protocols/sip/transaction/server-transactions.ts';
import { createSimClock } from './sipstack-harness.ts';
import { parsedRequest, parsedResponse, peerRequest, replyText, summarize } from './sipstack-wire.ts';

const STEP_MS = 5;

export interface MachineInit {
  readonly isReliable?: boolean;
  /** Whether the path accepts messages for sending. */
  readonly isSendable?: boolean;
}

function createScene({ isReliable = false, isSendable = true }: MachineInit) {
  const clock = createSimClock();
  const lines: string[] = [];
  const note = (text: string): void => {
    lines.push(`${String(clock.nowMs()).padStart(6)} ${text}`);
  };
  const path: SipPath = {
    transport: isReliable ? 'tcp' : 'udp',
    isReliable,
    via: `SIP/2.0/${isReliable ? 'TCP' : 'UDP'} 10.0.0.1:5060`,
    remote: { host: '10.0.0.2', port: 5060 },
    port: {} as SipPort,
    isOpen: isSendable,
    send(message) {
      note(`sends ${summarize(message.toString())}`);
      return isSendable;
    },
  };
  let size = 0;
  const noteRemoval = (currentSize: number): void => {
    if (currentSize < size) note('transaction removed');
    size = currentSize;
  };
  const to = (atMs: number, currentSize: () => number): void => {
    while (clock.nowMs() < atMs) {
      clock.runTo(Math.min(atMs, clock.nowMs() + STEP_MS));
      noteRemoval(currentSize());
    }
  };
  const init = { clock, timers: defaultTimers, countMax: 10, count: (kind: string) => note(`counts ${kind}`) };
  return { clock, lines, note, path, watch: noteRemoval, to, init };
}

export function clientMachine(method: string, overrides: MachineInit = {}) {
  const { clock, lines, note, path, watch: noteRemoval, to, init } = createScene(overrides);
  const clients = new ClientTransactions(init);
  const owner: ClientTransactionOwner = {
    onResponse: (_request, response) => note(`emits ${response.status}`),
    onNoResponse: (_request, cause, detail) => note(`emits ${cause}: ${detail}`),
  };
  const text = peerRequest(method, { branch: 'z9hG4bK-1' });
  const transaction = clients.start(
    'z9hG4bK-1',
    text,
    path,
    owner,
    newRequest(method, 1, '', '', '', new Stopwatch({ clock, isArrivalExact: true })),
  );
  noteRemoval(clients.size);
  return {
    lines,
    to: (atMs: number) => to(atMs, () => clients.size),
    receive(status: number): void {
      note(`receives ${status}`);
      if (!clients.receive(parsedResponse(replyText(text, status)), clock.nowMs())) note('matches no transaction');
      noteRemoval(clients.size);
    },
    breakPath(): void {
      note('connection breaks');
      clients.pathLost(path, 'ECONNRESET');
      noteRemoval(clients.size);
    },
    abandon(): void {
      note('transaction abandoned');
      if (transaction !== null) clients.abandon(transaction);
      noteRemoval(clients.size);
    },
    size: () => clients.size,
  };
}

export function serverMachine(method: string, overrides: MachineInit = {}) {
  const { clock, lines, note, path, watch: noteRemoval, to, init } = createScene(overrides);
  const servers = new ServerTransactions(init);
  const request = parsedRequest(peerRequest(method, { branch: 'z9hG4bK-1' }));
  note(`receives ${method}`);
  const transaction = servers.serve(request, path, path);
  if (transaction === null) throw new Error('no room');
  const owner: ServerTransactionOwner = { onAck: () => note('emits ACK'), onNoAck: () => note('emits no ACK') };
  transaction.owner = owner;
  noteRemoval(servers.size);
  const receive = (requestMethod: string): void => {
    note(`receives ${requestMethod}`);
    const isAbsorbed = servers.absorb(parsedRequest(peerRequest(requestMethod, { branch: 'z9hG4bK-1' })), clock.nowMs());
    if (!isAbsorbed) note('matches no transaction');
    noteRemoval(servers.size);
  };
  return {
    lines,
    to: (atMs: number) => to(atMs, () => servers.size),
    /** Receives a retransmission of the request, or its ACK. */
    receive,
    respond(status: number): void {
      note(`responds ${status}`);
      servers.respond(transaction, { status, toTag: 'us' });
      noteRemoval(servers.size);
    },
    repeat(): void {
      note('retransmits');
      servers.retransmit(transaction);
    },
    size: () => servers.size,
  };
}
