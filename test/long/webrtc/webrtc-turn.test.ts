// Tests that relays outlive coturn's allocation, channel, permission and nonce lifetimes, which are set to a few
// seconds, and that the loss of the server is detected.

import { expect, it, onTestFinished } from 'vitest';
import { resolverOf } from '../../../node/protocols/dns/resolver.ts';
import { startCoturn, TURN_USER } from '../../support/peers/coturn.ts';
import { needs } from '../../support/prerequisites.ts';
import { connect, exchange, LinkHarness } from '../../support/webrtc/link-harness.ts';

const need = needs('turnserver');

it.skipIf(need.isMissing)(need.title('relays are refreshed, and fail when the server stops'), { timeout: 90_000 }, async () => {
  const coturn = await startCoturn('--max-allocate-lifetime=6', '--channel-lifetime=6', '--permission-lifetime=6', '--stale-nonce=4');
  const harness = new LinkHarness();
  onTestFinished(() => coturn.stop().then(() => harness.close()));
  const connectOver = (transport: string) =>
    connect(harness, harness, {
      offerer: { isRelayOnly: true, iceServers: [{ url: `turn:127.0.0.1:${coturn.port}?transport=${transport}`, ...TURN_USER }] },
    });
  const [udp, tcp] = [await connectOver('udp'), await connectOver('tcp')];
  await harness.clock.until(harness.clock.nowMs() + 15_000);
  await exchange(udp);
  await exchange(tcp);
  expect(coturn.output()).toContain('error 438');
  await coturn.stop();
  expect(await tcp[0].failed()).toMatchObject({ side: 'target', cause: 'turn-reset' });
});

it.skipIf(need.isMissing).each(['udp', 'tcp'])(
  need.title('a relay over %s fails over to the working address of its name'),
  async (transport) => {
    const coturn = await startCoturn();
    const harness = new LinkHarness();
    onTestFinished(() => coturn.stop().then(() => harness.close()));
    const abandoned = new Set<string>();
    const resolver = resolverOf(harness.clock, async () => ['127.0.0.2', '127.0.0.1']);
    resolver.observer = { onLookup() {}, onFailover: (address) => abandoned.add(address) };
    const iceServers = [{ url: `turn:relay.test:${coturn.port}?transport=${transport}`, ...TURN_USER }];
    for (let turn = 0; turn < 2; turn++)
      await exchange(await connect(harness, harness, { offerer: { isRelayOnly: true, iceServers, admitTarget() {} } }));
    expect([...abandoned]).toEqual(['127.0.0.2']);
  },
);
