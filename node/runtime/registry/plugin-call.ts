// Starts a WebRTC call for an endpoint plug-in. It is a client session, as the calls of a script are.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { WebrtcSession } from '../../api/plugin.ts';
import { type ClientHost, type ClientSession, ortcOf, type WebrtcControls } from '../../protocols/clients/types.ts';
import { createCookieJar } from '../../protocols/http/cookies.ts';

/** Rejects an operation on a call that has ended. Any failure has been counted, so it is no error of the plug-in. */
export class CallEnded extends Error {
  override readonly name = 'AbortError';
}

export function startPluginCall(context: EndpointContext, name: string, dueMs: number): WebrtcSession {
  if (context.leaving !== null) throw new CallEnded('the endpoint is leaving');
  const start = { params: {}, cookies: createCookieJar(), dueMs };
  const client = (context as ClientHost).startClient(name, start) as ClientSession<WebrtcControls>;
  const call = ortcOf(client.controls, name).callFor(async (operation) => {
    const result = await operation();
    if (result !== false) return result;
    throw new CallEnded((await client.ended)?.example ?? 'the call has ended');
  });
  return {
    ...call,
    ended: client.ended.then((error) => error?.cause ?? null),
    async hangUp() {
      client.leave();
      await client.ended;
    },
  };
}
