// Handles inbound direct streams and requests, with one frame decoder and one listener per stream and no per-stream
// timers. The periodic sweep defends against slowloris attacks: it aborts a stream whose incomplete frame has not grown
// for two consecutive sweeps. It also aborts a request that is still incomplete after a fixed number of sweeps, so
// trickling bytes does not keep it open.

import type { Connection, Stream } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import type { MeshHandlers, RequestProtocol } from '../../core/ports.ts';
import { createFrameDecoder, encodeFrame, type FrameDecoder } from './frames.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

/** Number of sweeps within which a request must arrive. For 1 MiB at the default sweep interval of 5 s, this requires 35 KB/s. */
const REQUEST_SWEEPS_MAX = 6;
const STALLED_SWEEPS_MAX = 2;

const THROTTLE_MS = 1000;

/** Applies backpressure. A paused stream sends no window updates, so a flood stays at its sender and is not even decrypted here. */
function throttle(stream: Stream): void {
  if (stream.readStatus !== 'readable') return;
  stream.pause();
  setTimeout(() => stream.readStatus === 'paused' && stream.resume(), THROTTLE_MS).unref();
}

interface InboundStream {
  readonly stream: Stream;
  readonly decoder: FrameDecoder;
  /** A request must complete within REQUEST_SWEEPS_MAX sweeps, whereas a direct stream may be idle between frames indefinitely. */
  readonly isRequest: boolean;
  lastBufferedBytes: number;
  stalledSweeps: number;
  sweeps: number;
}

export function createInboundStreams(limits: MeshLimits, counters: MeshCounters, handlers: MeshHandlers) {
  const openStreams = new Set<InboundStream>();
  const activeRequests = new Map<NodeId, number>();

  const reject = (inbound: InboundStream, reason: string): void => {
    counters.malformed += 1;
    openStreams.delete(inbound);
    inbound.stream.abort(new Error(reason));
  };

  const track = (stream: Stream, bytesMax: number, isRequest: boolean, onFrame: (frame: Uint8Array) => void): InboundStream => {
    const inbound: InboundStream = {
      stream,
      decoder: createFrameDecoder(bytesMax),
      isRequest,
      lastBufferedBytes: 0,
      stalledSweeps: 0,
      sweeps: 0,
    };
    openStreams.add(inbound);
    stream.addEventListener('message', (event) => {
      if (!openStreams.has(inbound)) return;
      for (const frame of inbound.decoder.push(event.data.subarray())) onFrame(frame);
      if (inbound.decoder.malformed) reject(inbound, 'frame too large');
    });
    const onEnd = (): void => {
      // The stream ended in mid-frame: the sender declared a wrong length or crashed.
      if (openStreams.delete(inbound) && inbound.decoder.bufferedBytes > 0) counters.malformed += 1;
    };
    stream.addEventListener('close', onEnd);
    // The peer has finished writing. Close this side too, or the stream would stay half-open forever.
    stream.addEventListener('remoteCloseWrite', () => {
      onEnd();
      if (!isRequest) void stream.close().catch((error: Error) => stream.abort(error));
    });
    return inbound;
  };

  const respond = async (from: NodeId, protocol: RequestProtocol, stream: Stream, bytes: Uint8Array): Promise<void> => {
    activeRequests.set(from, (activeRequests.get(from) ?? 0) + 1);
    try {
      const response = await handlers.request(from, protocol, bytes);
      if (response.byteLength > limits.responseBytesMax) throw new Error('response too large');
      stream.send(encodeFrame(response));
      await stream.close({ signal: AbortSignal.timeout(limits.requestMsMax) });
    } catch (error) {
      counters.refusedRequests += 1;
      stream.abort(error instanceof Error ? error : new Error(String(error)));
    } finally {
      const remaining = (activeRequests.get(from) ?? 1) - 1;
      if (remaining > 0) activeRequests.set(from, remaining);
      else activeRequests.delete(from);
    }
  };

  return {
    onMessages(handler: 'message' | 'delivery', stream: Stream, connection: Connection): void {
      const from = connection.remotePeer.toString();
      track(stream, limits.messageBytesMax, false, (frame) => {
        counters.directInMessages += 1;
        counters.directInBytes += frame.byteLength;
        if (handlers[handler]?.(from, frame) === false) throttle(stream);
      });
    },
    onRequest(protocol: RequestProtocol, stream: Stream, connection: Connection): void {
      const from = connection.remotePeer.toString();
      counters.requestsIn += 1;
      if ((activeRequests.get(from) ?? 0) >= limits.requestsPerPeerMax) {
        counters.refusedRequests += 1;
        stream.abort(new Error('too many concurrent requests'));
        return;
      }
      const inbound = track(stream, limits.requestBytesMax, true, (frame) => {
        if (openStreams.delete(inbound)) void respond(from, protocol, stream, frame);
      });
    },
    sweep() {
      for (const inbound of openStreams) {
        const bufferedBytes = inbound.decoder.bufferedBytes;
        inbound.sweeps += 1;
        inbound.stalledSweeps = bufferedBytes > 0 && bufferedBytes === inbound.lastBufferedBytes ? inbound.stalledSweeps + 1 : 0;
        inbound.lastBufferedBytes = bufferedBytes;
        if (inbound.stalledSweeps >= STALLED_SWEEPS_MAX) reject(inbound, 'frame stalled');
        else if (inbound.isRequest && inbound.sweeps > REQUEST_SWEEPS_MAX) reject(inbound, 'timed out receiving the request');
      }
    },
  };
}
