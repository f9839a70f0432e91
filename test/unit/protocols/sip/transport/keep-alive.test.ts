// Keep-alives of registrations over UDP, in virtual time.

import { expect, it } from 'vitest';
import { agentInit, createSipHarness } from '../../../../support/sip/sipstack-harness.ts';
import { replyText } from '../../../../support/sip/sipstack-wire.ts';

it.each([
  ['own', 2],
  ['shared', 1],
] as const)('two phones with %s sockets keep %i flows to the registrar open until they leave', async (localSocket, flows) => {
  const { clock, network, host } = createSipHarness();
  const keepAlivesMs = new Map<number, number[]>();
  const registrar = await network.open({
    host: '10.0.0.9',
    port: 5060,
    onPacket(bytes, from, atMs) {
      const text = Buffer.from(bytes).toString();
      if (text === '\r\n\r\n') return void keepAlivesMs.set(from.port, [...(keepAlivesMs.get(from.port) ?? []), atMs]);
      const headers = text.split('\r\n').filter((line) => /^(Via|From|To|Call-ID|CSeq):/.test(line));
      registrar.send(Buffer.from(['SIP/2.0 200 OK', ...headers, 'Content-Length: 0', '', ''].join('\r\n')), from);
    },
  });
  const { stack } = await host('10.0.0.1');
  const agents = await Promise.all(['ann', 'bob'].map((user) => stack.createAgent(agentInit(user, '10.0.0.9', { localSocket }))));
  const registrations = agents.map((agent) => agent.register({ registrar: 'sip:10.0.0.9', expiresS: 600, onState() {} }));
  await new Promise((resume) => setImmediate(resume));

  clock.runTo(450_000);
  expect(registrations.map((registration) => registration.state())).toEqual(['registered', 'registered']);
  expect(keepAlivesMs.size).toBe(flows);
  for (const times of keepAlivesMs.values()) {
    const gaps = [...times, 450_000].map((atMs, index) => atMs - (times[index - 1] ?? 0));
    expect(Math.max(...gaps)).toBeLessThan(30_000);
    expect(times.length).toBeLessThanOrEqual(450 / 24);
  }

  for (const registration of registrations) registration.unregister();
  keepAlivesMs.clear();
  clock.runTo(900_000);
  expect([keepAlivesMs.size, clock.waiting()]).toEqual([0, 0]);
});

it.each(['crlf', 'options', 'stun'] as const)(
  'phones spread their own keep-alives by %s, and notice a missing response',
  async (method) => {
    const { clock, network, host } = createSipHarness();
    const arrivalsMs: number[] = [];
    let isAnswering = true;
    const registrar = await network.open({
      host: '10.0.0.9',
      port: 5060,
      onPacket(bytes, from, atMs) {
        const text = Buffer.from(bytes).toString();
        if (text.startsWith('REGISTER')) return registrar.send(Buffer.from(replyText(text, 200)), from);
        arrivalsMs.push(atMs);
        const stunResponse = Buffer.concat([Buffer.of(1, 1, 0, 0), bytes.subarray(4, 20)]);
        if (isAnswering && method !== 'crlf') registrar.send(method === 'stun' ? stunResponse : Buffer.from(replyText(text, 404)), from);
      },
    });
    const { stack } = await host('10.0.0.1');
    const results: (number | null)[] = [];
    const states: string[] = [];
    const keepAlive = { method, intervalMs: 20_000, onResult: (responseMs: number | null) => void results.push(responseMs) };
    for (let index = 0; index < 40; index++) {
      const agent = await stack.createAgent(agentInit(`user${index}`, '10.0.0.9'));
      agent.register({ registrar: 'sip:10.0.0.9', expiresS: 600, keepAlive, onState: ({ kind }) => void states.push(kind) });
    }
    await new Promise((resume) => setImmediate(resume));

    clock.runTo(20_010);
    expect(arrivalsMs.length).toBeGreaterThanOrEqual(40);
    expect(new Set(arrivalsMs.slice(0, 40).map((atMs) => Math.floor(atMs / 5000))).size).toBe(4);
    expect(new Set(results.map((ms) => Math.round(ms ?? -1)))).toEqual(new Set(method === 'crlf' ? [] : [2]));

    isAnswering = false;
    states.length = 0;
    clock.runTo(20_010 + 20_000 + 32_000);
    const lost = method === 'crlf' ? 0 : 40;
    expect([results.filter((ms) => ms === null).length, states.filter((kind) => kind === 'lost').length]).toEqual([lost, lost]);
    clock.runTo(75_000);
    expect(states.filter((kind) => kind === 'registered').length).toBe(lost);
    await stack.close();
    // Datagrams that are in flight have timers too.
    clock.runTo(75_002);
    expect(clock.waiting()).toBe(0);
  },
);

it.each(['options', 'stun'] as const)('a keep-alive by %s times out although the registration is refreshed meanwhile', async (method) => {
  const { clock, network, host } = createSipHarness();
  const registrar = await network.open({
    host: '10.0.0.9',
    port: 5060,
    onPacket(bytes, from) {
      const text = Buffer.from(bytes).toString();
      if (text.startsWith('REGISTER')) registrar.send(Buffer.from(replyText(text, 200)), from);
    },
  });
  const { stack } = await host('10.0.0.1');
  const results: (number | null)[] = [];
  const keepAlive = { method, intervalMs: 2000, onResult: (responseMs: number | null) => void results.push(responseMs) };
  const agent = await stack.createAgent(agentInit('ann', '10.0.0.9'));
  const registration = agent.register({ registrar: 'sip:10.0.0.9', expiresS: 10, keepAlive, onState() {} });
  await new Promise((resume) => setImmediate(resume));

  clock.runTo(45_000);
  registration.unregister();
  clock.runTo(200_000);
  expect([results, clock.waiting()]).toEqual([[null], 0]);
});
