// Tells an ordinary page whose path ends in /whip or /whep, such as a product in a shop, from a WebRTC endpoint. Such an
// endpoint answers GET with an error or without content (RFC 9725, section 4.1), and redirects only with 307.

import type { IncomingMessage } from 'node:http';
import type { UrlRequest } from './read-request.ts';

const RESPONSE_MS_MAX = 5000;
const PAGE_STATUSES = [301, 302, 303, 304, 308];

async function isPageResponse(response: IncomingMessage): Promise<boolean> {
  const { statusCode = 0 } = response;
  if (statusCode >= 300) return PAGE_STATUSES.includes(statusCode);
  const firstChunk = await response[Symbol.asyncIterator]().next();
  return firstChunk.done !== true;
}

/** Sends one GET request. Returns false if that fails, and leaves it to the run to report why. */
export async function isOrdinaryPage({ address, headers = new Map() }: UrlRequest, isInsecure: boolean): Promise<boolean> {
  const isTls = /^https:/i.test(address);
  if (isTls) (await import('../../protocols/tls/process-cas.ts')).trustSystemCas();
  const { get } = isTls ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
  const options = {
    headers: { 'user-agent': 'quilt-swarm', ...Object.fromEntries(headers) },
    // The load does not use the proxies of the default agent either.
    agent: false,
    rejectUnauthorized: !isInsecure,
    signal: AbortSignal.timeout(RESPONSE_MS_MAX),
  };
  let response: IncomingMessage | undefined;
  try {
    response = await new Promise<IncomingMessage>((resolve, reject) => get(address, options, resolve).on('error', reject));
    return await isPageResponse(response);
  } catch {
    return false;
  } finally {
    response?.destroy();
  }
}
