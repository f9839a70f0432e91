// Client side of the request/response protocols: one stream with one frame in each direction, limited in size and time.
// Each failure is a problem with a distinct code, so that the caller can try another peer, retry, or report it to the
// user.

import type { Stream } from '@libp2p/interface';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { createFrameDecoder, encodeFrame } from './frames.ts';
import type { MeshLimits } from './types.ts';

/** Sends a request and resolves within limits.requestMsMax. The stream is then closed or aborted. */
export function requestOnStream(
  stream: Stream,
  bytes: Uint8Array,
  limits: Pick<MeshLimits, 'responseBytesMax' | 'requestMsMax'>,
): Promise<Result<Uint8Array>> {
  return new Promise((resolve) => {
    const decoder = createFrameDecoder(limits.responseBytesMax);
    const finish = (result: Result<Uint8Array>): void => {
      clearTimeout(timer);
      resolve(result);
      if (result.ok) void stream.close().catch((error: Error) => stream.abort(error));
      else stream.abort(new Error('request failed'));
    };
    const timer = setTimeout(() => finish(fail(TIMED_OUT)), limits.requestMsMax);
    stream.addEventListener('message', (event) => {
      const [response] = decoder.push(event.data.subarray());
      if (decoder.malformed) finish(fail(TOO_LARGE));
      else if (response !== undefined) finish(ok(response));
    });
    stream.addEventListener('close', () => finish(fail(REFUSED)));
    stream.addEventListener('remoteCloseWrite', () => finish(fail(REFUSED)));
    try {
      stream.send(encodeFrame(bytes));
    } catch {
      finish(fail(REFUSED));
    }
  });
}

const TIMED_OUT: Problem = {
  code: 'QUILT_REQUEST_TIMEOUT',
  message: 'the peer did not respond in time',
  hint: 'it may be overloaded or partitioned; try another node, or retry',
};
const TOO_LARGE: Problem = {
  code: 'QUILT_RESPONSE_TOO_LARGE',
  message: 'the response exceeds the size limit of this node',
  hint: 'a scenario bundle must be smaller than 64 MiB; move large data files to a location that the endpoints can read',
};
export const REFUSED: Problem = {
  code: 'QUILT_REQUEST_REFUSED',
  message: 'the peer rejected the request or disconnected before responding',
  hint: 'it may be too busy, lack the requested data, or run another version; try another node',
};
