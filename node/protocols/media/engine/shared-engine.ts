// Shares one packet engine among all groups of a worker, so that one loop and one pacer schedule all packets of a core.
// The first group creates it and the last one closes it. Engines are keyed by the worker's clock, because tests run
// several workers in one process.

import { createUdpNetwork } from '../udp/network.ts';
import { createMediaEngine, type MediaEngine } from './engine.ts';
import type { MediaEngineInit } from './engine-types.ts';

const engines = new WeakMap<object, { readonly engine: MediaEngine; users: number }>();

/** Call `release` once, when the group is closed. */
export function acquireEngine(
  init: Omit<MediaEngineInit, 'network'>,
  key: object,
): { readonly engine: MediaEngine; readonly release: () => void } {
  const shared = engines.get(key) ?? { engine: createMediaEngine({ ...init, network: createUdpNetwork({ nowMs: init.nowMs }) }), users: 0 };
  const { engine } = shared;
  engines.set(key, shared);
  shared.users++;
  return {
    engine,
    release() {
      if (--shared.users > 0) return;
      engines.delete(key);
      engine.close();
      engine.network.close();
    },
  };
}
