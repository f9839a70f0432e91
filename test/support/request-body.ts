// Reads the body of a request in a test's server. Nothing awaits an async request handler, so a rejection there fails the whole run.

import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';

/** Like the `end` event, the result never comes if the client or the teardown aborts the request. */
export const requestBody = (request: IncomingMessage): Promise<Buffer> => buffer(request).catch(() => new Promise<never>(() => {}));

export const requestText = (request: IncomingMessage): Promise<string> => requestBody(request).then(String);
