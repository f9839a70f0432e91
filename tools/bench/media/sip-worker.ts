// Calls by the `sip` endpoint type in a real worker process, as a node runs it.

import type { Tally } from './deltas.ts';
import type { Profile } from './engine-load.ts';
import { HOST, type Lab, type Program } from './lab.ts';
import { startLoadedWorker } from './loaded-worker.ts';

export interface SipWorkerInit {
  readonly calls: number;
  /** Of the server that is called; the host is the lab's. */
  readonly uasPort: number;
  /** Where its answers send the media, when that is another port. */
  readonly mediaPorts: readonly number[];
  readonly rampS: number;
  readonly audio: Extract<Profile, 'audio-80k'> | false;
  readonly localPorts: 'shared' | 'own';
  readonly srtp?: 'off' | 'sdes';
  readonly nodeFlags?: readonly string[];
}

function scenarioOf({ calls, uasPort, rampS, audio, localPorts, srtp }: SipWorkerInit): string {
  const behavior = {
    server: `sip:${HOST}:${uasPort}`,
    call: `sip:service@${HOST}:${uasPort}`,
    media: { audio, ports: localPorts, srtp },
    do: [{ talk: '1h' }],
  };
  const load = { endpoints: calls, shape: [{ ramp: '100%', over: `${rampS}s` }, { hold: '1h' }] };
  return JSON.stringify({ name: 'bench-calls', groups: { phones: { type: 'sip', load, behavior } } });
}

/** Throws when not nearly all calls stand: then nothing that is measured means anything. */
export function requireStanding(tally: Tally, calls: number, type: 'sip' | 'h323' = 'sip'): void {
  const standing = tally.level(`${type}_calls_active`);
  if (standing < calls * 0.99) throw new Error(`of ${calls} calls ${standing} stand: ${JSON.stringify(tally.errors.slice(0, 3))}`);
}

/** Resolves when the worker has its load; the calls then come up over the ramp. */
export const startSipWorker = (lab: Lab, init: SipWorkerInit): Promise<Program> =>
  startLoadedWorker(lab, {
    scenarioText: scenarioOf(init),
    targets: [init.uasPort, ...init.mediaPorts].map((port) => `${HOST}:${port}`),
    ...(init.nodeFlags === undefined ? {} : { nodeFlags: init.nodeFlags }),
  });
