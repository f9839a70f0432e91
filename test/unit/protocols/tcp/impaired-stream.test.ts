// Tests how an impaired link carries TCP, on a manual clock.

import { expect, it } from 'vitest';
import { IP_UDP_BYTES } from '../../../../node/api/impaired-direction.ts';
import { ImpairedLink } from '../../../../node/api/impaired-link.ts';
import { impairmentOf } from '../../../../node/plan/impairment.ts';
import { ImpairedStream } from '../../../../node/protocols/tcp/impaired-stream.ts';
import { QUEUED_BYTES_MAX } from '../../../../node/protocols/webrtc/link/framed-stream.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function createStream() {
  const clock = new ManualClock(0);
  const link = new ImpairedLink(clock, 1);
  const seen = { arrivals: [] as number[][], overflows: 0 };
  const stream = new ImpairedStream({
    clock,
    direction: () => link.up,
    deliver: ([id = 0], atMs) => seen.arrivals.push([id, atMs]),
    queuedBytesMax: QUEUED_BYTES_MAX,
    onOverflow: () => seen.overflows++,
  });
  const send = (id: number, loss: number): void => {
    link.set([impairmentOf({ loss, delay: 50 })]);
    stream.carry(new Uint8Array(1_024).fill(id), 0, 1_024, clock.nowMs());
  };
  return { clock, link, seen, send, stream };
}

it('delivers a lost packet one round trip and 20 ms late, and holds back the next', async () => {
  const { clock, seen, send } = createStream();
  send(1, 0);
  send(2, 1);
  send(3, 0);
  await clock.advance(1_000);
  expect(seen.arrivals).toEqual([
    [1, 50],
    [2, 170],
    [3, 170],
  ]);
});

it('sends at the rate of a limited link, without retransmission timeouts', async () => {
  const { clock, link, seen, stream } = createStream();
  link.set([impairmentOf({ bandwidth: 80_000 })]);
  for (let id = 0; id < 20; id++) stream.carry(new Uint8Array(1_000 - IP_UDP_BYTES).fill(id), 0, 1_000 - IP_UDP_BYTES, 0);
  await clock.advance(2_000);
  expect(seen.arrivals).toEqual(Array.from({ length: 20 }, (_, id) => [id, (id + 1) * 100]));
});

it('keeps a bounded queue during an outage, and delivers it at the next retransmission', async () => {
  const { clock, link, seen, send } = createStream();
  const kept = QUEUED_BYTES_MAX / 1_024;
  for (let id = 0; id < kept + 10; id++) send(id, 1);
  await clock.advance(1_000);
  link.set([]);
  await clock.advance(1_000);
  expect(seen).toEqual({ arrivals: Array.from({ length: kept }, (_, id) => [id, 20 + 200 + 400 + 800]), overflows: 10 });
});
