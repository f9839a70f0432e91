// The workloads on which builds are compared. Their scenarios may use only options that the last release has too.

import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import { STEADY } from '../../media/webrtc/janus-participants.ts';
import { startSipTarget, startWebrtcTarget, startWebTarget, type Target } from './targets.ts';

export interface Workload {
  readonly type: 'http' | 'script' | 'sip' | 'webrtc';
  readonly startTarget: (harness: SwarmHarness) => Promise<Target>;
  readonly behavior: (url: string) => object;
  readonly thresholds?: object;
  readonly endpoints: number;
  readonly rampS: number;
  readonly holdS: number;
  readonly warmUpS?: number;
  /** The counter of delivered work, and its expected rate for each endpoint. */
  readonly counter: string;
  readonly countPerS: number;
  /** Runs on one core, as the density benchmarks do. */
  readonly isPinned?: boolean;
}

const HTTP = { type: 'http', startTarget: startWebTarget, counter: 'http_reqs', countPerS: 1 } as const;

export const SMALL_RUN: Workload = {
  ...HTTP,
  endpoints: 50,
  rampS: 5,
  holdS: 15,
  behavior: (url) => ({ insecureTls: true, think: '1s', requests: [{ url: `${url}/` }] }),
};

export const START_UP: Workload = { ...SMALL_RUN, endpoints: 1, rampS: 0, holdS: 1 };

export const JOURNEY: Workload = {
  ...HTTP,
  endpoints: 1000,
  rampS: 5,
  holdS: 10,
  thresholds: { checks: 'rate>0.999' },
  behavior: (url) => ({
    insecureTls: true,
    cookies: true,
    think: '1s',
    requests: [
      { method: 'POST', url: `${url}/login`, json: { user: `\${endpoint.id}` }, captures: { token: { json: '$.token' } } },
      {
        url: `${url}/items.json`,
        headers: { 'accept-encoding': 'gzip', authorization: `Bearer \${captured.token}` },
        checks: [{ json: '$.items[5].id', equals: 5 }],
      },
    ],
  }),
};

/** A tight loop has no planned rate, so `countPerS` is only a minimum. */
export const HTTPS_LOOP: Workload = {
  ...HTTP,
  endpoints: 50,
  rampS: 0,
  holdS: 18,
  // On half a core, V8 still compiles in the fourth second.
  warmUpS: 5,
  countPerS: 20,
  isPinned: true,
  behavior: (url) => ({ insecureTls: true, requests: [{ url: `${url}/hello` }] }),
};

export const HTTP_LOOP: Workload = { ...HTTPS_LOOP, startTarget: (harness) => startWebTarget(harness, '') };

export const HTTP2_LOOP: Workload = {
  ...HTTPS_LOOP,
  startTarget: (harness) => startWebTarget(harness, 'ssl http2'),
  behavior: (url) => ({ ...HTTPS_LOOP.behavior(url), http2: true }),
};

export const HANDSHAKE_LOOP: Workload = {
  ...HTTPS_LOOP,
  endpoints: 10,
  countPerS: 5,
  behavior: (url) => ({ ...HTTPS_LOOP.behavior(url), keepAlive: false, tls: { resumption: false } }),
};

export const SIP_CALLS: Workload = {
  type: 'sip',
  startTarget: startSipTarget,
  endpoints: 200,
  rampS: 2,
  holdS: 8,
  counter: 'sip_rtp_packets_received',
  countPerS: 50,
  isPinned: true,
  behavior: (url) => ({ server: url, call: url.replace('sip:', 'sip:echo@'), joinedWhen: 'media' }),
};

export const WEBRTC_ECHO: Workload = {
  type: 'webrtc',
  startTarget: startWebrtcTarget,
  endpoints: 100,
  rampS: 3,
  holdS: 10,
  counter: 'webrtc_packets_received',
  countPerS: 70,
  isPinned: true,
  behavior: (url) => ({ janus: { url, plugin: 'echotest' }, publish: STEADY }),
};

export const plannedCountOf = ({ endpoints, countPerS, rampS, holdS }: Workload): number => endpoints * countPerS * (rampS / 2 + holdS);

export function scenarioOf({ type, endpoints, rampS, holdS, behavior, thresholds }: Workload, url: string): string {
  const shape = rampS === 0 ? [{ step: '100%', for: `${holdS}s` }] : [{ ramp: '100%', over: `${rampS}s` }, { hold: `${holdS}s` }];
  const users = { type, load: { endpoints, shape }, behavior: behavior(url) };
  return JSON.stringify({ name: 'bench', targets: { server: url }, groups: { users }, thresholds });
}
