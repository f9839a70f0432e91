// Admission control for handshakes. Each costs several milliseconds of CPU time, and a new voter receives one
// from every node in the same second. Run concurrently, they would block its event loop and time out together, so a
// limited number run at a time, in order of arrival. Only peers with the swarm key reach this stage, so outsiders
// cannot occupy the slots.

import type { ConnectionEncrypter } from '@libp2p/interface';

/** Enough to keep one core busy at a round-trip time of 300 ms. */
export const HANDSHAKES_MAX = 32;
/** A handshake that takes longer releases its slot and continues. */
const SLOT_MS_MAX = 1000;

export function limitHandshakes<Encrypter extends ConnectionEncrypter>(encrypter: Encrypter): Encrypter {
  limitDirection(encrypter, 'secureInbound');
  limitDirection(encrypter, 'secureOutbound');
  return encrypter;
}

function limitDirection(encrypter: ConnectionEncrypter, direction: 'secureInbound' | 'secureOutbound'): void {
  const secure = encrypter[direction].bind(encrypter);
  const waiting: (() => void)[] = [];
  let running = 0;

  const release = (): void => {
    const next = waiting.shift();
    if (next === undefined) running -= 1;
    else setImmediate(next);
  };

  encrypter[direction] = async (connection, options) => {
    if (running < HANDSHAKES_MAX) running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    const slot = Promise.withResolvers<void>();
    const timer = setTimeout(slot.resolve, SLOT_MS_MAX).unref();
    void slot.promise.then(release);
    try {
      if (connection.status !== 'open') throw new Error('the peer disconnected before its handshake began');
      return await secure(connection, options);
    } finally {
      clearTimeout(timer);
      slot.resolve();
    }
  };
}
