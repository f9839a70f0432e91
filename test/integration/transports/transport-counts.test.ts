// Compares the endpoints' counts on each transport with those of the real SockJS and Socket.IO servers: directly, and with
// two servers behind HAProxy.

import { describe, expect, it, onTestFinished } from 'vitest';
import { echoBehavior, type MessageCounts, type MessageServer, TRANSPORT_CASE_NAMES } from '../../../tools/lab/web/message-server.ts';
import { startHaproxy } from '../../support/peers/haproxy.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, trendOf } from '../../support/swarm/worker-harness.ts';
import { causesOf, eachGroupHas, serveMessages, socketGroups } from '../../support/web/socket-groups.ts';

const haproxy = needs('haproxy');
const USERS = 4;
/** Streaming responses end after a few messages. */
const SERVER_OPTIONS = { sockJs: { response_limit: 256 } };

async function expectEqualCounts(port: number, servers: readonly MessageServer[]): Promise<void> {
  const worker = await socketGroups(Object.fromEntries(TRANSPORT_CASE_NAMES.map((name) => [name, echoBehavior(name, port, 40)])), USERS);
  const isSettled = (): boolean => eachGroupHas(USERS, 'ep_join_duration')(worker) && counterOf(worker.metric('ws_upgrades')) === USERS;
  await worker.runUntil(() => isSettled() && eachGroupHas(20 * USERS, 'ws_rtt')(worker));
  expect(worker.errors()).toEqual([]);
  for (const group of TRANSPORT_CASE_NAMES) {
    const total = (key: keyof MessageCounts): number => servers.reduce((sum, { countsOf }) => sum + countsOf(group)[key], 0);
    const counted = ['ws_sessions', 'ws_msgs_sent', 'ws_msgs_received'].map((name) => counterOf(worker.metric(name, { group })));
    expect(counted, group).toEqual([USERS, total('received'), total('sent')]);
    expect(total('sessions'), group).toBe(USERS);
  }
}

it('counts the same sessions and messages as the server', async () => {
  const server = await serveMessages(SERVER_OPTIONS);
  await expectEqualCounts(server.port, [server]);
});

describe.skipIf(haproxy.isMissing)(haproxy.title('two servers behind HAProxy'), () => {
  async function startCluster(...directives: string[]) {
    const servers = [await serveMessages(SERVER_OPTIONS), await serveMessages(SERVER_OPTIONS)];
    const serverPorts = servers.map((server) => server.port);
    const { port, stop } = await startHaproxy(serverPorts, directives);
    onTestFinished(stop);
    return { port, servers };
  }

  it('keeps each session on one server with the cookie of the balancer', async () => {
    const { port, servers } = await startCluster('cookie SERVER insert indirect nocache');
    await expectEqualCounts(port, servers);
    // Users who shared a cookie would not be dealt out evenly.
    const sessions = servers.map(({ countsOf }) => TRANSPORT_CASE_NAMES.reduce((sum, name) => sum + countsOf(name).sessions, 0));
    expect(sessions[0]).toBe(sessions[1]);
  });

  it('names the missing sticky sessions, which only WebSocket can do without', async () => {
    const { port } = await startCluster();
    const names = ['socketio-polling', 'sockjs-polling', 'sockjs-streaming', 'sockjs-websocket'] as const;
    const worker = await socketGroups(Object.fromEntries(names.map((name) => [name, echoBehavior(name, port, 20)])));
    // One group runs at a time, so that its requests alternate between the servers.
    for (const group of names) await worker.runUntil(({ metric }) => trendOf(metric('ws_rtt', { group })).count >= 10, group);
    expect(causesOf(worker)).toEqual(names.slice(0, 3).map((name) => `${name}: session-lost`));
    for (const { example } of worker.errors()) expect(example).toContain('sticky sessions');
  });
});
