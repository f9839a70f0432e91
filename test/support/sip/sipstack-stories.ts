// Test scenarios for the SIP transaction state machines, by transcript file and title. The expected transcripts are
// maintained by hand in test/golden/sip.

import { clientMachine, serverMachine } from './sipstack-machines.ts';

export type Story = () => readonly string[] | Promise<readonly string[]>;
export type Stories = Readonly<Record<string, Story>>;

type Client = ReturnType<typeof clientMachine>;
type Server = ReturnType<typeof serverMachine>;

const client =
  (method: string, script: (machine: Client) => void, overrides = {}): Story =>
  () => {
    const machine = clientMachine(method, overrides);
    script(machine);
    return [...machine.lines, `remaining: ${machine.size()} transactions`];
  };

const server =
  (method: string, script: (machine: Server) => void, overrides = {}): Story =>
  () => {
    const machine = serverMachine(method, overrides);
    script(machine);
    return [...machine.lines, `remaining: ${machine.size()} transactions`];
  };

const tcp = { isReliable: true };

/** Advances to each time and delivers a response with the given status. */
const replies =
  (...steps: readonly (readonly [atMs: number, status: number])[]) =>
  (machine: Client): void => {
    for (const [atMs, status] of steps) {
      machine.to(atMs);
      machine.receive(status);
    }
    machine.to(40_000);
  };

export const clientInvite: Stories = {
  'no response: timer A doubles and timer B ends the transaction (17.1.1.2)': client('INVITE', (machine) => machine.to(40_000)),
  'no response over TCP: only timer B runs': client('INVITE', (machine) => machine.to(40_000), tcp),
  'a first response after two retransmissions stops timers A and B, however long it rings': client(
    'INVITE',
    replies([1700, 100], [2000, 180], [36_000, 200]),
  ),
  'every retransmitted rejection is acknowledged until timer D (17.1.1.2)': client('INVITE', replies([100, 486], [600, 486], [1600, 486])),
  'a rejection over TCP is acknowledged and no state is kept (timer D is zero)': client('INVITE', replies([100, 486], [200, 486]), tcp),
  'every retransmitted 2xx is passed to the user until timer M (RFC 6026, 7.2)': client(
    'INVITE',
    replies([100, 200], [600, 200], [1600, 200], [33_000, 200]),
  ),
  'a 180 that arrives after its 200 is counted but not reported': client('INVITE', replies([100, 200], [110, 180])),
  'a 180 that arrives after its rejection': client('INVITE', replies([100, 404], [110, 180])),
  'a rejection after a 200 is ignored': client('INVITE', replies([100, 200], [110, 486])),
  'duplicate provisional responses are all reported, because they may come from different branches': client(
    'INVITE',
    replies([100, 180], [101, 180], [200, 200]),
  ),
  'the connection breaks while ringing': client(
    'INVITE',
    (machine) => {
      machine.to(50);
      machine.receive(180);
      machine.to(100);
      machine.breakPath();
      machine.to(40_000);
    },
    tcp,
  ),
  'a send failure is reported asynchronously': client('INVITE', (machine) => machine.to(40_000), {
    isSendable: false,
  }),
  'abandoned after an unanswered CANCEL (9.1): later responses match no transaction': client('INVITE', (machine) => {
    machine.to(100);
    machine.receive(180);
    machine.abandon();
    machine.receive(487);
  }),
};

export const clientOther: Stories = {
  'no response: timer E doubles up to T2 and timer F ends the transaction (17.1.2.2)': client('OPTIONS', (machine) => machine.to(40_000)),
  'no response over TCP: only timer F runs': client('OPTIONS', (machine) => machine.to(40_000), tcp),
  'after a provisional response, retransmissions continue at T2 and timer F still runs': client('OPTIONS', replies([100, 100])),
  'a response after one retransmission: duplicates are absorbed until timer K': client(
    'OPTIONS',
    replies([700, 200], [750, 200], [6000, 200]),
  ),
  'a rejection ends the transaction like a success': client('OPTIONS', replies([100, 404])),
  'a response over TCP: no state is kept (timer K is zero)': client('OPTIONS', replies([100, 200], [101, 200]), tcp),
  'a provisional response after the final one': client('OPTIONS', replies([100, 200], [110, 100])),
  'the connection breaks': client(
    'OPTIONS',
    (machine) => {
      machine.to(50);
      machine.breakPath();
      machine.to(40_000);
    },
    tcp,
  ),
};

export const serverInvite: Stories = {
  'a slow user: 100 is sent after 200 ms (17.2.1) and for each retransmission': server('INVITE', (machine) => {
    machine.to(300);
    machine.receive('INVITE');
    machine.to(1500);
    machine.respond(180);
    machine.receive('INVITE');
    machine.to(5000);
  }),
  'a retransmission before any response is absorbed': server('INVITE', (machine) => {
    machine.to(100);
    machine.receive('INVITE');
    machine.respond(180);
    machine.to(1000);
  }),
  'a rejection is retransmitted by timer G until its ACK, and further ACKs are absorbed until timer I': server('INVITE', (machine) => {
    machine.respond(486);
    machine.to(700);
    machine.receive('INVITE');
    machine.to(1600);
    machine.receive('ACK');
    machine.to(1700);
    machine.receive('ACK');
    machine.receive('INVITE');
    machine.to(10_000);
  }),
  'a rejection without an ACK: timer G doubles up to T2 and timer H ends the transaction': server('INVITE', (machine) => {
    machine.respond(486);
    machine.to(40_000);
  }),
  'a rejection over TCP: no timer G, but timer H still waits for the ACK': server(
    'INVITE',
    (machine) => {
      machine.respond(486);
      machine.to(40_000);
    },
    tcp,
  ),
  'an acknowledged rejection over TCP: no state is kept (timer I is zero)': server(
    'INVITE',
    (machine) => {
      machine.respond(486);
      machine.to(20);
      machine.receive('ACK');
      machine.to(1000);
    },
    tcp,
  ),
  'the user retransmits a 2xx, and retransmitted INVITEs are absorbed until timer L (RFC 6026, 7.1)': server('INVITE', (machine) => {
    machine.respond(200);
    machine.to(500);
    machine.repeat();
    machine.to(700);
    machine.receive('INVITE');
    machine.to(40_000);
  }),
  'nothing is sent after the final response': server('INVITE', (machine) => {
    machine.respond(200);
    machine.respond(180);
    machine.respond(486);
    machine.to(1000);
  }),
};

export const serverOther: Stories = {
  'a retransmission is absorbed before the response, and gets the response afterward until timer J': server('OPTIONS', (machine) => {
    machine.to(100);
    machine.receive('OPTIONS');
    machine.respond(200);
    machine.to(600);
    machine.receive('OPTIONS');
    machine.to(32_095);
    machine.receive('OPTIONS');
    machine.to(32_105);
    machine.receive('OPTIONS');
  }),
  'retransmissions get the provisional response until there is a final one': server('OPTIONS', (machine) => {
    machine.respond(100);
    machine.to(500);
    machine.receive('OPTIONS');
    machine.respond(404);
    machine.to(40_000);
  }),
  'a response over TCP: no state is kept (timer J is zero)': server(
    'OPTIONS',
    (machine) => {
      machine.respond(200);
      machine.to(100);
      machine.receive('OPTIONS');
    },
    tcp,
  ),
};
