// What the participants of a group share when they signal with SIP: the stack, the series and the templates.

import { randomInt } from 'node:crypto';
import { compileTemplate } from '../../../../plan/template.ts';
import { urlEscape } from '../../../../plan/template-filters.ts';
import type { ScriptedCall } from '../../../../protocols/calls/call-script.ts';
import { recordStackCount } from '../../../../protocols/calls/metrics.ts';
import { compileCallSteps } from '../../../../protocols/calls/options.ts';
import { compileAccount, compileUri } from '../../../../protocols/sip/endpoint/account.ts';
import { createSipSeries } from '../../../../protocols/sip/endpoint/metrics.ts';
import { createWebSocketSipStack } from '../../../../protocols/sip/stack.ts';
import { receiveCountsOf } from '../../publish-subscribe.ts';
import type { SignalingGroup } from '../../types.ts';
import type { SipSignalingOptions } from './options.ts';

/** The name under which the account's templates get the host of the WebSocket, which may differ between participants. */
export const SERVER_HOST = 'server.host';
const RANDOM_VALUES = 2 ** 32;
/** Steps without any wait would otherwise keep the worker busy. */
const REPETITION_MS_MIN = 100;

export type DialingGroup = ReturnType<typeof prepareDialingGroup>;

export function prepareDialingGroup(options: SipSignalingOptions, group: SignalingGroup) {
  const { clock, recorder, trace } = group.context;
  const { timeoutMs } = group;
  const series = createSipSeries(recorder);
  const stack = createWebSocketSipStack({
    clock,
    trace,
    // Tags and Call-IDs must differ between runs with the same seed.
    random: () => randomInt(RANDOM_VALUES) / RANDOM_VALUES,
    timers: { timeoutMs },
    onCount: (kind, count) => recordStackCount(series, kind, count),
  });
  group.onClose(stack.close);
  const { audio, video } = receiveCountsOf(group.subscription);
  const isVideoCall = group.sends.video !== null || group.isSubscriptionExplicit;
  return {
    options,
    clock,
    timeoutMs,
    series,
    stack,
    url: compileTemplate(options.url, urlEscape),
    handshakeHeaders: Object.entries(options.handshakeHeaders).map(([name, value]) => [name, compileTemplate(value)] as const),
    account: compileAccount(options, 'sip', `\${${SERVER_HOST}}`),
    target: compileUri(options.call),
    receives: { audio, video: isVideoCall ? video : 0 },
    steps: { ...compileCallSteps<ScriptedCall, never>(options), repetitionMsMin: REPETITION_MS_MIN },
  };
}
