// Signaling `sip`: SIP over WebSocket (RFC 7118). session.ts has a participant's connection and registration, call.ts
// its call, and steps.ts what it does during the call.

import { stepsOnce } from '../../../../protocols/calls/once.ts';
import { uriProblems } from '../../../../protocols/sip/endpoint/account.ts';
import { sipSignalingMetrics } from '../../../../protocols/sip/endpoint/metrics.ts';
import { TRACK_KINDS } from '../../publish-subscribe.ts';
import type { SignalingProtocol } from '../../types.ts';
import { prepareDialingGroup } from './group.ts';
import { type SipSignalingOptions, sipSchema } from './options.ts';
import { SipSession } from './session.ts';

export const signalling: SignalingProtocol<SipSignalingOptions> = {
  name: 'sip',
  options: sipSchema,
  urls: ({ url }) => [url],
  capabilities: () => ({
    title: 'a SIP call',
    sends: TRACK_KINDS,
    publishersMax: 1,
    defaults: { profile: 'audio', publishers: 1 },
    isMixer: true,
    hasRestart: true,
  }),
  check: ({ call, from, register }) => uriProblems({ call, from, 'register.registrar': register?.registrar }),
  metrics: sipSignalingMetrics,
  once: (options, stayMs) => ({ ...options, do: stepsOnce(options.do, stayMs), repeat: false }),
  prepare(options, signalingGroup) {
    const group = prepareDialingGroup(options, signalingGroup);
    return (host) => new SipSession(group, host);
  },
};
