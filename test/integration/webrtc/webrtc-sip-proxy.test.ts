// Tests SIP over wss through HAProxy, which ends TLS. Like FreeSWITCH, the mock server behind it ignores a request whose
// Via names another transport than the one that it arrived on.

import { describe, expect, it, onTestFinished } from 'vitest';
import { diagnoseError } from '../../../node/results/explain/errors/diagnosis.ts';
import { startHaproxy } from '../../support/peers/haproxy.ts';
import { needs } from '../../support/prerequisites.ts';
import { headerIn, type Interceptors } from '../../support/sip/mock-callee.ts';
import { serveWebSocketCallees } from '../../support/sip/websocket-callee.ts';
import { until } from '../../support/until.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

const haproxy = needs('haproxy');
const checkVia: Interceptors[string] = (request, callee) => headerIn(request, 'Via').startsWith('SIP/2.0/WS ') && callee.accept(request);

async function dialThroughProxy(sip: object, interceptors: Interceptors = { INVITE: checkVia, REGISTER: checkVia, BYE: checkVia }) {
  const { callees, port } = await serveWebSocketCallees(interceptors);
  const proxy = await startHaproxy([port], [], true);
  onTestFinished(proxy.stop);
  const url = `wss://127.0.0.1:${proxy.port}`;
  const caller = await startParticipants({ sip: { url, call: 'sip:room@pbx.test', ...sip }, insecureTls: true, timeout: '4s' });
  await until('a request has arrived', () => callees.some(({ received }) => received.length > 0));
  return caller;
}

describe.skipIf(haproxy.isMissing)(haproxy.title('behind a proxy that ends TLS'), () => {
  it('registers and calls with viaTransport', async () => {
    const caller = await dialThroughProxy({ viaTransport: 'ws', register: {} });
    await caller.waitForSamples('first_packet');
    await caller.leaveCleanly();
  });

  it('suggests viaTransport only if it can help', async () => {
    const callers = await Promise.all([
      dialThroughProxy({}),
      dialThroughProxy({ register: {} }),
      dialThroughProxy({ viaTransport: 'ws' }, { INVITE() {} }),
      dialThroughProxy({ register: {} }, { INVITE() {} }),
    ]);
    await Promise.all(callers.map((caller) => caller.ended()));
    const hints = callers.flatMap(({ errors }) =>
      errors.map((error) => [error.cause, diagnoseError(error).hint?.includes('viaTransport')]),
    );
    expect(hints).toEqual([
      ['timeout', true],
      ['register-timeout', true],
      ['timeout', false],
      ['timeout', false],
    ]);
  });

  it.each([{}, { register: {} }])('suggests it to a participant that leaves before the timeout, with %j', async (sip) => {
    const caller = await dialThroughProxy(sip);
    await caller.leave();
    expect(caller.errors.map((error) => diagnoseError(error).hint)).toEqual([expect.stringContaining('`sip.viaTransport: ws`')]);
  });
});
