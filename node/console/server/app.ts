// The console's HTTP server: it serves the built page, the API (routes.ts) and the live WebSocket, on loopback unless
// configured otherwise. Every response carries a Content Security Policy that forbids external resources and inline
// scripts. visitor.ts authenticates requests and checks their origin. All API errors, including Fastify's, use the
// format in console/schemas/problems.ts.

import { existsSync } from 'node:fs';
import fastifyCookie from '@fastify/cookie';
import fastifyRateLimit from '@fastify/rate-limit';
import fastifyStatic from '@fastify/static';
import fastify, { type FastifyError, type FastifyInstance } from 'fastify';
import { type WebSocket, WebSocketServer } from 'ws';
import { within } from '../../runtime/runtime-clock.ts';
import { ERROR_STATUSES, type ErrorStatus } from '../schemas/problems.ts';
import { sendApiError, toErrorResponse } from './error-response.ts';
import { guestSender, NOT_SHARED } from './guest-access.ts';
import type { LiveFeed } from './live-feed.ts';
import { LOGIN_SCRIPT, LOGIN_STYLE, loginPage } from './login-page.ts';
import { describeApi } from './openapi.ts';
import { type ApiContext, registerRoutes } from './route.ts';
import { API } from './routes.ts';
import { createGuards, type Guards, type Visitor } from './visitor.ts';

export interface ConsoleInit extends Omit<ApiContext, 'openApiDocument' | 'isSecure'> {
  /** Folder of the page that `npm run build` builds. */
  readonly pageFolder: string;
  readonly feed: Pick<LiveFeed, 'watch' | 'runId'>;
  /** Additional host names that browsers may use to reach the server. */
  readonly hosts: readonly string[];
  readonly tls: { readonly cert: string; readonly key: string } | null;
  /** Calls `callback` once after about `ms`, and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

const BODY_BYTES_MAX = 512 * 1024;
const WATCHERS_MAX = 64;
/** Messages are dropped for a browser with more than this many bytes buffered. */
const BUFFERED_BYTES_MAX = 8 * 1024 * 1024;
/** Time that browsers have to receive the last messages at shutdown. */
const CLOSE_MS_MAX = 500;
/** The "going away" close code (RFC 6455, 7.4.1). */
const GOING_AWAY = 1001;
const POLICY_VIOLATION = 1008;

const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  'media-src data:',
  "font-src 'self'",
  "connect-src 'self'",
  "manifest-src 'self'",
  "frame-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/**
 * The policy of the HTML reports that the page shows in a frame. They need inline styles, but can neither run a script
 * nor make a request. They keep their origin only so that the page can measure their height.
 */
const FRAMED_POLICY = [
  "default-src 'none'",
  "style-src 'unsafe-inline'",
  'img-src data:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'self'",
  'sandbox allow-same-origin',
].join('; ');

const HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': CONTENT_SECURITY_POLICY,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

export type ConsoleServer = Awaited<ReturnType<typeof createConsole>>;

export async function createConsole(init: ConsoleInit) {
  const options = { bodyLimit: BODY_BYTES_MAX, forceCloseConnections: true } as const;
  const app = (init.tls === null ? fastify(options) : fastify({ ...options, https: init.tls })) as unknown as FastifyInstance;
  await app.register(fastifyCookie);
  await app.register(fastifyRateLimit, { global: false });
  const guards = createGuards(app, init.sessions, init.hosts);
  app.addHook('onRequest', async (request, reply) => {
    for (const [name, value] of Object.entries(HEADERS)) reply.header(name, value);
    const { isFramed } = request.routeOptions.config as { isFramed?: boolean };
    if (isFramed === true) reply.header('content-security-policy', FRAMED_POLICY);
    if (guards.isAllowedOrigin(request.headers, request.method !== 'GET' && request.method !== 'HEAD')) return;
    const hint = 'scripts should send a token, which needs no Origin header; allow other host names with --host';
    sendApiError(reply, [{ code: 'QUILT_CONSOLE_ORIGIN', message: 'the Host or Origin of this request is not allowed', hint }], 403);
  });
  installErrorHandlers(app);
  const openApiDocument = (): object => describeApi(API, init.version);
  registerRoutes(app, API, { ...init, isSecure: init.tls !== null, openApiDocument }, guards);
  await registerPageRoutes(app, init, guards);
  const sockets = createLiveSocketServer(app, init, guards);
  return {
    app,
    async close(): Promise<void> {
      await closeSockets(sockets, init.after);
      await app.close();
    },
  };
}

/** Closes the sockets gracefully so that the last messages arrive, then terminates them so that an open page cannot delay the exit. */
async function closeSockets(sockets: WebSocketServer, after: ConsoleInit['after']): Promise<void> {
  const openSockets = [...sockets.clients];
  sockets.close();
  const closed = openSockets.map((socket) => new Promise((resolve) => socket.once('close', resolve)));
  for (const socket of openSockets) socket.close(GOING_AWAY);
  await within({ after }, CLOSE_MS_MAX, Promise.all(closed));
  for (const socket of openSockets) socket.terminate();
}

/** Converts the errors of Fastify and its plugins to the API's error format. */
function installErrorHandlers(app: FastifyInstance): void {
  app.setNotFoundHandler(async (request, reply) => {
    const [path = ''] = request.url.split('?');
    return sendApiError(
      reply,
      [{ code: 'QUILT_CONSOLE_ROUTE', message: `no such route: ${request.method} ${path}`, hint: '/api/v1/openapi.json' }],
      404,
    );
  });
  app.setErrorHandler(async ({ statusCode = 500, message }: FastifyError, _request, reply) => {
    const status = (statusCode in ERROR_STATUSES ? statusCode : statusCode < 500 ? 400 : 500) as ErrorStatus;
    const code = status === 500 ? 'QUILT_CONSOLE_FAULT' : status === 429 ? 'QUILT_CONSOLE_TOO_OFTEN' : 'QUILT_CONSOLE_REQUEST';
    return sendApiError(reply, [{ code, message, hint: ERROR_STATUSES[status] }], status);
  });
}

async function registerPageRoutes(app: FastifyInstance, { pageFolder, newLinkHint }: ConsoleInit, { visitorOf }: Guards): Promise<void> {
  app.get('/login', (_request, reply) => reply.type('text/html; charset=utf-8').send(loginPage(newLinkHint)));
  app.get('/login.js', (_request, reply) => reply.type('text/javascript; charset=utf-8').send(LOGIN_SCRIPT));
  app.get('/login.css', (_request, reply) => reply.type('text/css; charset=utf-8').send(LOGIN_STYLE));
  if (!existsSync(pageFolder)) {
    app.get('/', (_request, reply) => reply.code(503).type('text/plain').send('the page is not built: run npm run build'));
    return;
  }
  await app.register(fastifyStatic, { root: pageFolder, index: false, immutable: false, cacheControl: false });
  app.get('/', (request, reply) => {
    const { role, scope } = visitorOf(request.headers);
    if (role === null && scope === null) return reply.redirect('/login');
    return reply.header('cache-control', 'no-cache').sendFile('index.html');
  });
}

function createLiveSocketServer(app: FastifyInstance, { feed, tls }: ConsoleInit, { isAllowedOrigin, visitorOf }: Guards): WebSocketServer {
  // Compression is per socket. On loopback it would dominate the CPU time and gain nothing.
  const perMessageDeflate = tls === null ? false : { threshold: 4096 };
  const sockets = new WebSocketServer({ noServer: true, perMessageDeflate, maxPayload: 1024 });
  app.server.on('upgrade', (request, socket, head) => {
    const visitor = visitorOf(request.headers);
    const { role, scope } = visitor;
    const mayWatch = scope === null ? role !== null : scope.watchedRunId !== null;
    const isAllowed = request.url === '/api/v1/live' && isAllowedOrigin(request.headers, true) && mayWatch;
    if (isAllowed && sockets.clients.size < WATCHERS_MAX) {
      sockets.handleUpgrade(request, socket, head, (webSocket) => serveLive(webSocket, feed, visitor));
      return;
    }
    const problem = isAllowed
      ? ({
          code: 'QUILT_CONSOLE_FULL',
          message: `the limit of ${WATCHERS_MAX} live connections is reached`,
          hint: 'close a page, or poll /api/v1/status',
        } as const)
      : ({
          code: 'QUILT_CONSOLE_LOGIN',
          message: 'no valid session or token, or the Host or Origin is not allowed',
          hint: 'the socket is /api/v1/live',
        } as const);
    const body = JSON.stringify(toErrorResponse(scope !== null && !mayWatch ? NOT_SHARED : problem));
    const status = isAllowed ? '503 Service Unavailable' : '403 Forbidden';
    const headers = `content-type: application/json; charset=utf-8\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`;
    socket.end(`HTTP/1.1 ${status}\r\n${headers}\r\n\r\n${body}`);
  });
  return sockets;
}

function serveLive(socket: WebSocket, feed: ConsoleInit['feed'], { role, scope }: Visitor): void {
  const send = (message: string): boolean => {
    if (socket.readyState !== socket.OPEN || socket.bufferedAmount > BUFFERED_BYTES_MAX) return false;
    socket.send(message);
    return true;
  };
  const stop = feed.watch({
    isOperator: role === 'operator',
    send: scope === null ? send : guestSender(scope, feed.runId, send, () => socket.close(POLICY_VIOLATION)),
  });
  socket.on('close', stop);
  socket.on('error', () => socket.terminate());
}
