// The WebDriver address of one endpoint (W3C WebDriver, "Protocol"). It listens on loopback, and serves only requests whose
// path begins with its secret. The handler and the trace never see that part of the path.

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Trace } from '../../../base/trace/trace.ts';

export interface WebDriverCommand {
  readonly method: string;
  readonly path: string;
  readonly parameters?: Readonly<Record<string, unknown>> | undefined;
}

export interface WebDriverResponse {
  readonly status: number;
  readonly value: unknown;
}

export interface WebDriverError {
  readonly error: string;
  readonly message: string;
}

type Handler = (command: WebDriverCommand) => Promise<WebDriverResponse>;

/** Uploads arrive in one body, as Base64. */
const BODY_BYTES_MAX = 100 * 1024 * 1024;
/** These bodies are binary, or can hold credentials in a form that redaction does not recognize, such as single keys. */
const UNTRACED_BODIES = /\/(session|value|actions|alert\/text|cookie(\/.*)?|file|screenshot|print)$/;

export const errorResponse = (status: number, error: string, message: string): WebDriverResponse => ({
  status,
  value: { error, message, stacktrace: '' },
});

export const errorOf = ({ status, value }: WebDriverResponse): WebDriverError | null => (status === 200 ? null : (value as WebDriverError));

async function readParameters(request: IncomingMessage): Promise<WebDriverCommand['parameters']> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
  }
  if (bytes > BODY_BYTES_MAX) throw new RangeError();
  return bytes === 0 ? undefined : Object(JSON.parse(Buffer.concat(chunks).toString()));
}

function withTrace(handle: Handler, trace: Trace): Handler {
  return async (command) => {
    const { method, path, parameters } = command;
    const bodyOf = (value: unknown) =>
      value === undefined || value === null || UNTRACED_BODIES.test(path) ? {} : { body: JSON.stringify(value) };
    trace({ kind: 'message', protocol: 'webdriver', direction: 'sent', summary: `${method} ${path}`, ...bodyOf(parameters) });
    const response = await handle(command);
    const error = errorOf(response);
    const summary = `HTTP ${response.status} ${error?.message.split('\n', 1)[0] ?? 'OK'}`;
    trace({ kind: 'message', protocol: 'webdriver', direction: 'received', summary, ...(error === null && bodyOf(response.value)) });
    return response;
  };
}

export async function startWebDriverServer(handler: Handler, trace?: Trace) {
  const handle = trace === undefined ? handler : withTrace(handler, trace);
  const secret = randomBytes(16).toString('hex');
  const respond = async (request: IncomingMessage): Promise<WebDriverResponse> => {
    const [first = '', ...segments] = (request.url ?? '').split('/').filter((segment) => segment !== '');
    const isAuthorized = Buffer.byteLength(first) === secret.length && timingSafeEqual(Buffer.from(first), Buffer.from(secret));
    if (!isAuthorized) return errorResponse(404, 'unknown command', 'use the whole address in SELENIUM_REMOTE_URL, including its path');
    const parameters = await readParameters(request).catch(() => null);
    if (parameters === null) return errorResponse(400, 'invalid argument', `the body must be JSON of at most ${BODY_BYTES_MAX} bytes`);
    // Scripts that were written for Selenium Grid append its traditional prefix.
    const path = `/${segments.join('/')}`.replace(/^\/wd\/hub(?=\/)/, '');
    return handle({ method: request.method ?? 'GET', path, parameters });
  };
  // A script may sleep for a whole meeting, and then reuse its connection.
  const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    const { status, value } = await respond(request).catch((error: Error) => errorResponse(500, 'unknown error', error.message));
    response.statusCode = status;
    response.setHeader('cache-control', 'no-cache');
    response.setHeader('content-type', 'application/json; charset=utf-8').end(JSON.stringify({ value }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`,
    secret,
    close: () => server.close().closeAllConnections(),
  };
}
