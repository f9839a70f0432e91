// The upper bound of `media-calls`: it sends the RTP packets of `CALLS` calls on the engine's grid, and reads the returned
// ones without looking at them. Usage: audio-only.ts HOST PORT CALLS

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { RECEIVE_DELAY_MS } from '../../../../node/protocols/media/engine/engine.ts';
import { alignToGrid, GRID_MS } from '../../../../node/protocols/media/pacer.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';

const PACKET_MS = 20;
const PAYLOAD_BYTES = 160;
const PHASES = PACKET_MS / GRID_MS;

const [host = '', port, callsText] = process.argv.slice(2);
const calls = Number(callsText);
const network = createUdpNetwork({ nowMs: monotonicNowMs });
network.setSink({ packet() {}, unsent() {} });
network.setReceiveDelay(RECEIVE_DELAY_MS);
const socket = await network.openPackets({ host, port: 0, tag: 0, usesGso: true });
const store = network.storePayloads([new Uint8Array(PAYLOAD_BYTES)]);
const echo = network.address(host, Number(port));
const startMs = alignToGrid(monotonicNowMs());
let step = 0;
network.addTask((nowMs) => {
  for (; startMs + step * GRID_MS <= nowMs; step++) {
    const sequence = Math.floor(step / PHASES);
    for (let call = step % PHASES; call < calls; call += PHASES)
      socket.push(0, sequence, sequence * PAYLOAD_BYTES, call, store, 0, echo.index, call);
  }
  return startMs + step * GRID_MS;
});
