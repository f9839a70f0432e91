// Length-prefixed framing (32-bit big-endian) for direct streams and requests, without I/O or timers. The decoder
// buffers at most one incomplete frame and allocates only for bytes received, never for a declared length. A length
// above the limit is fatal (`malformed`), because the rest of the stream cannot be trusted. `bufferedBytes` lets the
// sweep distinguish a slow frame from a stalled one.

const HEADER_BYTES = 4;

/** Encodes a frame into a single buffer, so that a small message costs one encryption and one write. */
export function encodeFrame(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES + message.byteLength);
  new DataView(frame.buffer).setUint32(0, message.byteLength);
  frame.set(message, HEADER_BYTES);
  return frame;
}

export function createFrameDecoder(messageBytesMax: number) {
  let parts: Uint8Array[] = [];
  let heldBytes = 0;
  let malformed = false;

  /** Returns all buffered bytes as one array. Does not copy in the common case of a single chunk. */
  const joinParts = (): Uint8Array => {
    if (parts.length > 1) {
      const combined = new Uint8Array(heldBytes);
      let offset = 0;
      for (const part of parts) {
        combined.set(part, offset);
        offset += part.byteLength;
      }
      parts = [combined];
    }
    return parts[0] ?? new Uint8Array(0);
  };

  /** Bytes needed before decoding can continue, so that chunks are concatenated only when necessary. */
  let neededBytes = HEADER_BYTES;

  return {
    /** Returns the frames completed by this chunk, in order. Frames may be views into the chunk. */
    push(chunk: Uint8Array): Uint8Array[] {
      const frames: Uint8Array[] = [];
      if (malformed || chunk.byteLength === 0) return frames;
      parts.push(chunk);
      heldBytes += chunk.byteLength;
      while (heldBytes >= neededBytes) {
        const data = joinParts();
        const messageBytes = new DataView(data.buffer, data.byteOffset, HEADER_BYTES).getUint32(0);
        if (messageBytes > messageBytesMax) {
          malformed = true;
          parts = [];
          heldBytes = 0;
          return frames;
        }
        const frameBytes = HEADER_BYTES + messageBytes;
        if (heldBytes < frameBytes) {
          neededBytes = frameBytes;
          break;
        }
        frames.push(data.subarray(HEADER_BYTES, frameBytes));
        parts = heldBytes > frameBytes ? [data.subarray(frameBytes)] : [];
        heldBytes -= frameBytes;
        neededBytes = HEADER_BYTES;
      }
      return frames;
    },
    get malformed() {
      return malformed;
    },
    /** Buffered bytes of the incomplete frame, including its header. */
    get bufferedBytes() {
      return heldBytes;
    },
  };
}

export type FrameDecoder = ReturnType<typeof createFrameDecoder>;
