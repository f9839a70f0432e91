// Shares one packet engine among all groups of a worker, so that one loop and one pacer schedule all packets of a core.
// The first group creates it and the last one closes it. Engines are keyed by the worker's clock, because tests run
// several workers in one process.

import { createUdpNetwork } from '../udp/network.ts';
import { createMediaEngine } from './engine.ts';
import type { MediaEngine, MediaEngineInit } from './engine-types.ts';

interface SharedEngine {
  readonly engine: Promise<MediaEngine>;
  users: number;
}

const engines = new WeakMap<object, SharedEngine>();

/** Call `release` once, when the group is closed. */
export async function acquireEngine(
  init: Omit<MediaEngineInit, 'network'>,
  key: object,
): Promise<{ readonly engine: MediaEngine; readonly release: () => void }> {
  let shared = engines.get(key);
  if (shared === undefined) {
    shared = { engine: createEngine(init), users: 0 };
    engines.set(key, shared);
  }
  const { engine } = shared;
  shared.users++;
  const entry = shared;
  const readyEngine = await engine;
  return {
    engine: readyEngine,
    release() {
      entry.users--;
      if (entry.users > 0) return;
      engines.delete(key);
      readyEngine.close();
      readyEngine.network.close();
    },
  };
}

async function createEngine(init: Omit<MediaEngineInit, 'network'>): Promise<MediaEngine> {
  const network = await createUdpNetwork({ nowMs: init.nowMs });
  return createMediaEngine({ ...init, network });
}
