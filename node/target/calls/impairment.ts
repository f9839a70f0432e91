// Applies the settings rtpLossRate, rtpDuplicateRate, rtpReorderRate and rtpDelayMs to all outgoing RTP. The outcome
// for the nth packet depends only on the seed, n and the rates. Without impairments, packets go directly to the socket.

import { drawAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import type { TargetMediaStream } from './media-stream.ts';

export type ImpairedRtpSender = ReturnType<typeof createImpairedRtpSender>;

interface DelayedPacket {
  stream: TargetMediaStream;
  bytes: Uint8Array;
  dueMs: number;
}

/** Maximum number of delayed packets. Further packets are dropped and counted as lost, as in a full queue. */
const DELAYED_MAX = 200_000;

export function createImpairedRtpSender(service: TargetService) {
  const { clock, options } = service;
  const delayed: DelayedPacket[] = [];
  let head = 0;
  let cancelTimer: (() => void) | null = null;
  let packetCount = 0;

  function transmit({ pair, remote, owner }: TargetMediaStream, bytes: Uint8Array): void {
    if (pair === null || remote === null) return;
    owner.stats.rtp.out += 1;
    pair.rtp.send(bytes, remote.rtp);
  }

  function flushDue(): void {
    cancelTimer = null;
    const nowMs = clock.nowMs();
    // Sending up to a millisecond early is more accurate than waiting for the next timer.
    for (; head < delayed.length && delayed[head]!.dueMs <= nowMs + 1; head += 1) transmit(delayed[head]!.stream, delayed[head]!.bytes);
    if (head === delayed.length) delayed.length = head = 0;
    else if (head > 1000) {
      delayed.splice(0, head);
      head = 0;
    }
    if (delayed.length > 0) setTimer(nowMs);
  }

  function setTimer(nowMs: number): void {
    cancelTimer ??= clock.after(Math.max(1, delayed[head]!.dueMs - nowMs), flushDue);
  }

  function enqueue(stream: TargetMediaStream, bytes: Uint8Array, delayMs: number): void {
    if (delayMs === 0 && delayed.length === 0) return transmit(stream, bytes);
    if (delayed.length - head >= DELAYED_MAX) {
      stream.owner.stats.injected.rtpLoss += 1;
      return;
    }
    const nowMs = clock.nowMs();
    delayed.push({ stream, bytes: Uint8Array.from(bytes), dueMs: nowMs + delayMs });
    setTimer(nowMs);
  }

  return {
    /** Sends an RTP packet to the stream's remote address, subject to the impairments. The caller may reuse `bytes` after the call. */
    send(stream: TargetMediaStream, bytes: Uint8Array): void {
      const { rtpLossRate, rtpDuplicateRate, rtpReorderRate, rtpDelayMs } = service.settings;
      const draw = drawAt(options.seed, RANDOM_STREAMS.rtpFate, packetCount++);
      const { injected } = stream.owner.stats;
      const { held } = stream;
      stream.held = null;
      if (draw < rtpLossRate) {
        injected.rtpLoss += 1;
      } else if (draw < rtpLossRate + rtpDuplicateRate) {
        injected.rtpDuplicate += 1;
        enqueue(stream, bytes, rtpDelayMs);
        enqueue(stream, bytes, rtpDelayMs);
      } else if (held === null && draw < rtpLossRate + rtpDuplicateRate + rtpReorderRate) {
        injected.rtpReorder += 1;
        stream.held = Uint8Array.from(bytes);
      } else {
        enqueue(stream, bytes, rtpDelayMs);
      }
      if (held !== null) enqueue(stream, held, rtpDelayMs);
    },
    close() {
      cancelTimer?.();
      delayed.length = 0;
    },
  };
}
