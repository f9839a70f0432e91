// The child process of engine-load.ts. It opens one packet engine and the requested streams, as a worker would, and
// sends a worker-format delta over its IPC channel every second. It exits when the channel closes.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { ImpairedLink } from '../../../../node/api/impaired-link.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { createMediaEngine, type MediaEngine } from '../../../../node/protocols/media/engine/engine.ts';
import type { MediaPort, MediaSeries } from '../../../../node/protocols/media/engine/engine-types.ts';
import { createMediaSeries } from '../../../../node/protocols/media/metrics.ts';
import { type PacketScript, scriptBitsPerSecond } from '../../../../node/protocols/media/packet-script.ts';
import { profileScript } from '../../../../node/protocols/media/sources.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';
import { createHealthMeter } from '../../../../node/runtime/worker/health.ts';
import type { FromWorker } from '../../../../node/runtime/worker/protocol.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { type EngineLoadInit, type FromChild, PREFIX } from './engine-load.ts';

const HOST = '127.0.0.1';
const PERIOD_MS = 1000;
/** Delay before the streams start, so that all are open by then. */
const LEAD_MS = 1000;

const rng = createRng(1);
const statistics = createStatistics();
const health = createHealthMeter(monotonicNowMs());
const network = createUdpNetwork({ nowMs: monotonicNowMs });
const engine: MediaEngine = createMediaEngine({
  nowMs: monotonicNowMs,
  network,
  random: rng.float,
  health: { taint: health.taint, socketDrops: health.noteSocketDrops },
});
const timers = createTimers({
  nowMs: monotonicNowMs,
  onFired: health.noteLateMs,
  monitorsStalls: true,
  onLoopDelay: health.noteLoopDelay,
  onError: (error) => health.taint(String(error)),
});
let nextDeltaMs = monotonicNowMs() + PERIOD_MS;
let timer: NodeJS.Timeout;

function send(message: FromChild | FromWorker): void {
  if (process.connected) process.send?.(message);
}

function deliver(): void {
  const nowMs = monotonicNowMs();
  engine.flush();
  const { series, errors } = statistics.snapshot();
  send({ type: 'delta', series, errors, load: [], health: health.take(nowMs, nowMs - nextDeltaMs) });
  nextDeltaMs += PERIOD_MS * (1 + Math.floor((nowMs - nextDeltaMs) / PERIOD_MS));
  // Round up, because timers truncate fractions and an early delta would be followed by an empty one.
  timer = setTimeout(deliver, Math.ceil(nextDeltaMs - nowMs));
}

async function open(load: EngineLoadInit): Promise<void> {
  const port = await engine.openPort({ host: HOST, isMuxed: true, port: 0 });
  const kinds = load.profiles.map((profile) => {
    const script = profileScript(profile);
    const series: MediaSeries = createMediaSeries(statistics.tagged({ group: 'bench' }), PREFIX, script.kind);
    return { script, series };
  });
  const startMs = monotonicNowMs() + LEAD_MS;
  for (let endpoint = 0; endpoint < load.endpoints; endpoint++) {
    const mile = new ImpairedLink(timers, endpoint);
    for (const kind of kinds) openStream(load, endpoint, { ...kind, port, mile }, startMs);
  }
  send({ type: 'opened', network: network.kind });
}

function openStream(
  load: EngineLoadInit,
  endpoint: number,
  { port, script, series, mile: impairedLink }: { port: MediaPort; script: PacketScript; series: MediaSeries; mile: ImpairedLink },
  startMs: number,
): void {
  const payloadType = script.kind === 'audio' ? 0 : 96;
  // Random phases, as with real users.
  const startAtMs = startMs + rng.float() * script.cycleMs;
  engine.openStream({
    impairedLink,
    port,
    remote: {
      host: HOST,
      port: load.remotePort + (endpoint % load.remotePorts),
      rtcpPort: null,
      ssrc: null,
    },
    ssrc: rng.uint32(),
    firstSequence: rng.below(0x10000),
    // Use the machine's clock, so that a local peer can compute when each packet was due.
    firstTimestamp: Math.round((startAtMs * script.clockRateHz) / 1000) >>> 0,
    cname: `bench-${endpoint}`,
    script,
    sendPayloadType: payloadType,
    startAtMs,
    firstPacket: 0,
    receive: {
      payloadTypes: [payloadType],
      clockRateHz: script.clockRateHz,
      codec: script.kind === 'audio' ? script.codec : null,
      expectedBitsPerSecond: scriptBitsPerSecond(script),
    },
    dtmfPayloadType: null,
    srtp: null,
    series,
  });
}

timer = setTimeout(deliver, PERIOD_MS);
process.on('message', (load) => void open(load as EngineLoadInit));
process.on('disconnect', () => {
  clearTimeout(timer);
  engine.close();
  network.close();
});
send({ type: 'started' });
