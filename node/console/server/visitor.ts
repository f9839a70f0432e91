// Authenticates requests by session cookie or bearer token, and checks their origin. The Host header must name this
// server, which blocks DNS rebinding, and a modifying request needs the page's own Origin, which blocks cross-site
// requests. A request with a token needs no Origin, because browsers never add tokens automatically; its cookie is
// ignored.

import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { sendApiError } from './error-response.ts';
import { NOT_SHARED } from './guest-access.ts';
import type { ConsoleRole, ConsoleSessions, GuestScope } from './sessions.ts';

export const SESSION_COOKIE = 'quilt_session';

export interface Visitor {
  /** Null for a guest, and if the request is not authenticated. */
  readonly role: ConsoleRole | null;
  /** Null unless the visitor is a guest. */
  readonly scope: GuestScope | null;
  readonly by: 'cookie' | 'token';
  /** The presented cookie value or token. */
  readonly secret: string | undefined;
}

export type Guards = ReturnType<typeof createGuards>;

export function createGuards(app: FastifyInstance, sessions: ConsoleSessions, hosts: readonly string[]) {
  const visitorOf = ({ authorization, cookie }: IncomingHttpHeaders): Visitor => {
    if (authorization === undefined) {
      const secret = app.parseCookie(cookie ?? '')[SESSION_COOKIE];
      return { role: sessions.roleOf(secret), scope: sessions.scopeOf(secret), by: 'cookie', secret };
    }
    const secret = /^Bearer +([\w~+/.=-]+)$/i.exec(authorization)?.[1];
    return { role: sessions.roleOfToken(secret), scope: null, by: 'token', secret };
  };
  const requireRole = (requiredRole: ConsoleRole) => async (request: FastifyRequest, reply: FastifyReply) => {
    const { role, scope, by } = visitorOf(request.headers);
    if (scope !== null) {
      sendApiError(reply, [NOT_SHARED], 403);
    } else if (role === null) {
      const message = by === 'token' ? 'this token is invalid, revoked or expired' : 'log in with the link from the terminal';
      const hint = by === 'token' ? 'create a new one with quilt-swarm console --token' : 'scripts send a token: Authorization: Bearer …';
      reply.header('www-authenticate', 'Bearer');
      sendApiError(reply, [{ code: 'QUILT_CONSOLE_LOGIN', message, hint }], 401);
    } else if (requiredRole === 'operator' && role !== 'operator') {
      const message = by === 'token' ? 'this token is read-only' : 'this link is read-only';
      const hint =
        by === 'token'
          ? 'create an operator token with quilt-swarm console --operator-token'
          : 'use the operator link, the first one in the terminal';
      sendApiError(reply, [{ code: 'QUILT_CONSOLE_READS', message, hint }], 403);
    }
  };
  return {
    visitorOf,
    /** Checks the Host and Origin headers. `isModifying` is true for modifying requests and WebSocket upgrades. */
    isAllowedOrigin({ host = '', origin, authorization }: IncomingHttpHeaders, isModifying: boolean): boolean {
      const address = app.server.address();
      const port = typeof address === 'object' && address !== null ? address.port : 0;
      const allowedHosts = [...new Set(['127.0.0.1', 'localhost', '[::1]', ...hosts])].flatMap((name) => [`${name}:${port}`, name]);
      if (!allowedHosts.includes(host)) return false;
      return origin === undefined ? !isModifying || authorization !== undefined : URL.parse(origin)?.host === host;
    },
    reader: requireRole('reader'),
    operator: requireRole('operator'),
  };
}
