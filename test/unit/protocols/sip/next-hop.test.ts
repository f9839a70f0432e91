// Tests which address of a host name the requests of an agent and of a dialog go to.

import { expect, it } from 'vitest';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { SipDialog } from '../../../../node/protocols/sip/dialog.ts';
import { type SipHop, type SipSender, withPath } from '../../../../node/protocols/sip/next-hop.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const URI = 'sip:pbx.test';

it('spreads the agents, and keeps a dialog on its address when its agent moves', async () => {
  const clock = new ManualClock(0);
  const resolver = resolverOf(clock, async () => ['10.0.0.1', '10.0.0.2']);
  const core = { clock, transport: 'udp', paths: new WeakMap(), admit() {} };
  const port = { local: { host: '10.0.0.9' }, pathTo: (_transport: string, host: string) => ({ remote: { host } }) };
  const createAgent = () => ({ core, port }) as unknown as SipSender;
  const addressOf = (agent: SipSender, hop = { hopUri: URI } as SipHop): Promise<string> =>
    new Promise((resolve) => withPath(agent, hop, (path) => resolve('cause' in path ? path.detail : path.remote.host)));
  const response = { kind: 'response', toTag: 'r', cseq: 1, fields: { indexOf: () => -1 } };
  const dialog = new SipDialog({ callId: 'c', localTag: 'l', from: '' }, response as never, URI);
  const agent = createAgent();
  const [own, other] = [await addressOf(agent), await addressOf(createAgent())];
  expect([own, other].sort()).toEqual(['10.0.0.1', '10.0.0.2']);
  expect([await addressOf(agent), await addressOf(agent, dialog)]).toEqual([own, own]);
  resolver.recordFailure('pbx.test', 5060, own, 'silent');
  expect([await addressOf(agent), await addressOf(agent, dialog)]).toEqual([other, own]);
});
