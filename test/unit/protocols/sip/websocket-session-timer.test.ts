// Tests session refreshes (RFC 4028) over a WebSocket, with the timer that `sessionExpires` configures and a manual clock.

import { expect, it, onTestFinished } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { createWebSocketSipStack } from '../../../../node/protocols/sip/stack.ts';
import type { SipCallEvent } from '../../../../node/protocols/sip/types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { bodyIn, headerIn } from '../../../support/sip/mock-callee.ts';

const SDP = 'v=0\r\n';

/** Runs a call for 100 s. `updateStatus` is null if the server ignores UPDATE. */
async function runCall({ allow = 'UPDATE', refresher = 'uac', updateStatus = 200 as number | null }) {
  const clock = new ManualClock(0);
  const stack = createWebSocketSipStack({ clock, random: createRng(1).float, timers: { timeoutMs: 10_000 }, onCount: () => {} });
  onTestFinished(stack.close);
  const requests: string[] = [];
  const events: SipCallEvent[] = [];
  const send = (request: string): undefined => {
    const [method] = request.split(' ');
    if (method === 'ACK') return;
    requests.push(`${method}${bodyIn(request) === SDP ? '+SDP' : ''} at ${Math.round(clock.nowMs() / 1000)}`);
    const status = method === 'UPDATE' ? updateStatus : 200;
    const response = [
      `SIP/2.0 ${status} Mock`,
      ...['Via', 'From', 'Call-ID', 'CSeq'].map((name) => `${name}: ${headerIn(request, name)}`),
      'To: <sip:room@pbx.test>;tag=callee',
      'Contact: <sip:callee.invalid;transport=ws>',
      `Allow: ${allow}`,
      `Session-Expires: ${headerIn(request, 'Session-Expires').replace('uac', refresher)}`,
      'Content-Type: application/sdp',
      '',
      bodyIn(request),
    ];
    if (status !== null) clock.at(clock.nowMs(), () => receive(Buffer.from(response.join('\r\n'))));
  };
  const { agent, receive } = stack.attach(
    { url: 'ws://pbx.test', instanceId: 'a-b', send },
    {
      aor: 'sip:web@pbx.test',
      contactUser: 'web',
      displayName: '',
      auth: null,
      userAgentName: 'test',
      sessionExpiresMs: 90_000,
      onInvite: () => {},
    },
  );
  agent.invite({ target: 'sip:room@pbx.test', sdp: SDP, headers: [], onEvent: (event) => events.push(event) });
  await clock.advance(100_000);
  return { requests: requests.slice(1), endedBy: events.find((event) => event.kind === 'ended')?.by };
}

it.each([
  ['refreshes with UPDATE', {}, ['UPDATE at 45', 'UPDATE at 90'], undefined],
  ['refreshes with a re-INVITE if UPDATE is not allowed', { allow: 'INVITE' }, ['INVITE+SDP at 45', 'INVITE+SDP at 90'], undefined],
  ['hangs up if the server omits its own refresh', { refresher: 'uas' }, ['BYE at 60'], 'session-timer'],
  ['hangs up if a refresh is ignored', { updateStatus: null }, ['UPDATE at 45', 'BYE at 55'], 'timeout'],
  ['ends if the server has lost the dialog', { updateStatus: 481 }, ['UPDATE at 45'], 'remote'],
])('%s', async (_, server, requests, endedBy) => {
  expect(await runCall(server)).toEqual({ requests, endedBy });
});
