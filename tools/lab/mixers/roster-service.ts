// The event service of a conferencing product in miniature. It reads who joins and leaves ConfBridge from the Asterisk
// Manager Interface (AMI), and publishes each room's roster with npm's SockJS server.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { createInterface } from 'node:readline';
import sockjs, { type Connection } from 'sockjs';
import type { ManagerAccount } from './confbridge.ts';

export interface RosterService {
  /** The base address for SockJS clients, which send `{"type":"subscribe","room":"..."}`. */
  readonly url: string;
  /** The transport of each subscription so far, as the SockJS server names it. */
  readonly transports: readonly string[];
  readonly stop: () => void;
}

type ManagerMessage = Record<string, string>;

const PATH = '/events';
const ROSTER_EVENTS = new Set(['ConfbridgeJoin', 'ConfbridgeLeave']);

/** Logs in, and returns a function that disconnects. */
async function followManager({ port, user, secret }: ManagerAccount, onEvent: (event: ManagerMessage) => void): Promise<() => void> {
  const login = Promise.withResolvers<void>();
  const socket = connect(port, '127.0.0.1');
  let message: ManagerMessage = {};
  const readLine = (line: string): void => {
    const field = /^(\w+): (.*)$/.exec(line);
    if (field !== null) message[field[1]!] = field[2]!;
    if (line !== '') return;
    if (message.Event !== undefined) onEvent(message);
    else if (message.Response === 'Success') login.resolve();
    else login.reject(new Error(`Asterisk refused the login: ${message.Message}`));
    message = {};
  };
  createInterface({ input: socket, crlfDelay: Infinity }).on('line', readLine).on('error', login.reject);
  socket.on('close', () => login.reject(new Error('Asterisk closed the manager connection before the login')));
  socket.write(`Action: Login\r\nUsername: ${user}\r\nSecret: ${secret}\r\n\r\n`);
  await login.promise;
  return () => void socket.destroy();
}

export async function startRosterService(account: ManagerAccount): Promise<RosterService> {
  const callersByRoom = new Map<string, Set<string>>();
  const roomsBySubscriber = new Map<Connection, string>();
  const transports: string[] = [];

  function sendRoster(subscriber: Connection, room: string): void {
    const callers = [...(callersByRoom.get(room) ?? [])];
    subscriber.write(JSON.stringify({ type: 'roster', room, count: callers.length, callers }));
  }

  const disconnect = await followManager(account, ({ Event: event = '', Conference: room = '', Channel: channel = '' }) => {
    if (!ROSTER_EVENTS.has(event)) return;
    const callers = callersByRoom.get(room) ?? new Set();
    callersByRoom.set(room, callers);
    if (event === 'ConfbridgeJoin') callers.add(channel);
    else callers.delete(channel);
    for (const [subscriber, subscribedRoom] of roomsBySubscriber) if (subscribedRoom === room) sendRoster(subscriber, room);
  });

  const service = sockjs.createServer({ log: () => {} }).on('connection', (subscriber) => {
    subscriber.on('close', () => roomsBySubscriber.delete(subscriber));
    subscriber.on('data', (text) => {
      const room = String(JSON.parse(text).room);
      roomsBySubscriber.set(subscriber, room);
      transports.push(subscriber.protocol);
      subscriber.write(JSON.stringify({ type: 'subscribed', room }));
      sendRoster(subscriber, room);
    });
  });
  const server = createServer();
  service.installHandlers(server, { prefix: PATH });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const stop = (): void => {
    disconnect();
    server.close().closeAllConnections();
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${PATH}`, transports, stop };
}
