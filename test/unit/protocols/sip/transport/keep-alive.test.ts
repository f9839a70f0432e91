// Keep-alives of registrations over UDP, in virtual time.

import { expect, it } from 'vitest';
import { agentInit, createSipHarness } from '../../../../support/sip/sipstack-harness.ts';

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
