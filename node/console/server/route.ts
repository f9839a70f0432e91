// Defines an API route: method, path, required role, request and response schemas, and handler. Registration, request
// validation and the OpenAPI document (openapi.ts) all use this one definition. An invalid request is rejected with the
// offending field and the allowed values.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import type { Problem, Result } from '../../base/errors.ts';
import { findingsOf } from '../../base/yaml/schema-problems.ts';
import type { Infer } from '../../results/schemas/builders.ts';
import type { ActionResponse, CommandRequest, SessionView } from '../protocol.ts';
import type { ErrorStatus } from '../schemas/problems.ts';
import type { CatapultService } from './catapult.ts';
import { BAD_REQUEST, sendApiError } from './error-response.ts';
import { type GuestAccess, isGranted, NOT_SHARED } from './guest-access.ts';
import type { FeedSource } from './live-feed.ts';
import type { ConsoleRole, ConsoleSessions } from './sessions.ts';
import type { Guards, Visitor } from './visitor.ts';

/** The dependencies of route handlers. */
export interface ApiContext {
  readonly version: string;
  readonly sessions: ConsoleSessions;
  /** Whether the server uses TLS, so that cookies are marked Secure. */
  readonly isSecure: boolean;
  readonly mode: () => SessionView['mode'];
  readonly swarmId: () => string | null;
  readonly canSteer: boolean;
  readonly sendCommand: (request: CommandRequest) => Promise<Result<ActionResponse>>;
  readonly wallNowMs: () => number;
  readonly source: () => FeedSource | null;
  /** Null if the console is attached to a ticket or a run, where nothing can be started. */
  readonly catapult: CatapultService | null;
  /** Called when the console switches to another run. */
  readonly onStarted: () => void;
  /** Returns the command-line arguments that identify the watched run. Empty for the newest run. */
  readonly watchedArgs: () => readonly string[];
  /** A hint that explains how to get a new login link. */
  readonly newLinkHint: string;
  /** Returns the OpenAPI document. */
  readonly openApiDocument: () => object;
}

type Input = z.ZodType | undefined;
type Parsed<S extends Input> = S extends z.ZodType ? Infer<S> : undefined;

export interface RouteRequest<P extends Input, Q extends Input, B extends Input> {
  readonly params: Parsed<P>;
  readonly query: Parsed<Q>;
  readonly body: Parsed<B>;
  readonly visitor: Visitor;
  /** The Host header of the request. */
  readonly host: string;
  /** For cookies and headers. The response body is the handler's return value. */
  readonly reply: FastifyReply;
}

interface RouteMetadata {
  readonly method: 'get' | 'post' | 'put' | 'delete';
  /** Path parameters are written as {name}. */
  readonly path: `/api/v1/${string}`;
  readonly role: ConsoleRole | 'anonymous';
  /** What a guest's link must grant. Without it, guests are refused. */
  readonly guests?: GuestAccess;
  readonly summary: string;
  /** Error statuses in addition to those implied by the role and the request schemas. */
  readonly errorStatuses?: readonly ErrorStatus[];
  /** Rate limit per client address. */
  readonly perMinuteMax?: number;
  /** Maximum size of the request body. Defaults to the server's limit. */
  readonly bodyBytesMax?: number;
  /** Media type of the response. Defaults to JSON. */
  readonly media?: 'text/plain' | 'text/html';
  /** Whether the console's page shows the response in a frame. */
  readonly isFramed?: boolean;
}

export interface RouteInit<P extends Input, Q extends Input, B extends Input, A extends z.ZodType> extends RouteMetadata {
  readonly params?: P;
  readonly query?: Q;
  readonly body?: B;
  readonly answers: A;
  readonly handle: (request: RouteRequest<P, Q, B>, context: ApiContext) => Result<Infer<A>> | Promise<Result<Infer<A>>>;
}

/** A request before its validation. */
type RawRequest = RouteRequest<z.ZodUnknown, z.ZodUnknown, z.ZodUnknown>;

export interface ApiRoute extends Omit<RouteInit<Input, Input, Input, z.ZodType>, 'handle'> {
  readonly run: (raw: RawRequest, context: ApiContext) => Promise<Result<unknown>>;
}

export function route<
  P extends Input = undefined,
  Q extends Input = undefined,
  B extends Input = undefined,
  A extends z.ZodType = z.ZodType,
>(init: RouteInit<P, Q, B, A>): ApiRoute {
  const { handle, params, query, body } = init;
  return {
    ...init,
    async run({ visitor, host, reply, ...raw }, context) {
      const parts = [
        validate('path', params, raw.params),
        validate('query', query, raw.query),
        validate('body', body, raw.body ?? {}),
      ] as const;
      const problems = parts.flatMap((part) => (part.ok ? [] : part.problems));
      if (problems.length > 0) {
        const hint = `see ${init.method.toUpperCase()} ${init.path} in /api/v1/openapi.json for the allowed values`;
        return { ok: false, problems: problems.map((problem) => ({ hint, ...problem })) };
      }
      const [parsedParams, parsedQuery, parsedBody] = parts.map((part) => (part.ok ? part.value : undefined));
      const request = { params: parsedParams, query: parsedQuery, body: parsedBody, visitor, host, reply };
      return handle(request as unknown as RouteRequest<P, Q, B>, context);
    },
  };
}

/** Validates one part of a request. `partName` prefixes the field paths in problems. */
function validate(partName: string, schema: z.ZodType | undefined, value: unknown): Result<unknown> {
  if (schema === undefined) return { ok: true, value: undefined };
  const parsed = schema.safeParse(value);
  if (parsed.success) return { ok: true, value: parsed.data };
  const problems = findingsOf(parsed.error.issues, schema, value, []).map(({ path, message, hint }): Problem => {
    const key = [partName, ...path]
      .reduce<string>((text, step) => (typeof step === 'number' ? `${text}[${step}]` : `${text}.${String(step)}`), '')
      .slice(1);
    return { code: BAD_REQUEST, key, message: `${key} ${message}`, ...(hint === undefined ? {} : { hint }) };
  });
  return { ok: false, problems };
}

/** Returns null if the guest is refused. The source is fixed, because the console may switch to another run after the check. */
async function guestContext(context: ApiContext, { scope }: Visitor, access: GuestAccess | undefined, params: unknown) {
  const source = context.source();
  const isAllowed = scope !== null && access !== undefined && (await isGranted(scope, access, params as object, source));
  return isAllowed ? { ...context, source: () => source } : null;
}

/** Registers the routes with Fastify. */
export function registerRoutes(app: FastifyInstance, routes: readonly ApiRoute[], context: ApiContext, guards: Guards): void {
  for (const apiRoute of routes) {
    const { role, guests } = apiRoute;
    const authorize = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
      const isAdmittedGuest = guests !== undefined && guards.visitorOf(request.headers).scope !== null;
      if (role !== 'anonymous' && !isAdmittedGuest) await guards[role](request, reply);
    };
    app.route({
      method: apiRoute.method.toUpperCase(),
      url: apiRoute.path.replaceAll(/\{(\w+)\}/g, ':$1'),
      // Authorize before the body is read, so that validation errors reveal nothing to unauthorized clients.
      onRequest: [authorize],
      ...(apiRoute.bodyBytesMax === undefined ? {} : { bodyLimit: apiRoute.bodyBytesMax }),
      config: {
        ...(apiRoute.isFramed === true && { isFramed: true }),
        ...(apiRoute.perMinuteMax === undefined ? {} : { rateLimit: { max: apiRoute.perMinuteMax, timeWindow: 60_000 } }),
      },
      handler: async (request, reply) => {
        const { params, query, body } = request;
        const { host = '' } = request.headers;
        const visitor = guards.visitorOf(request.headers);
        const granted = role === 'anonymous' || visitor.role !== null ? context : await guestContext(context, visitor, guests, params);
        if (granted === null) return sendApiError(reply, [NOT_SHARED]);
        const result = await apiRoute.run({ params, query, body, visitor, host, reply }, granted);
        if (!result.ok) return sendApiError(reply, result.problems);
        return apiRoute.media === undefined ? reply.send(result.value) : reply.type(`${apiRoute.media}; charset=utf-8`).send(result.value);
      },
    });
  }
}
