// The table of all routes under /api/v1. To add a route, define it here or in a neighboring routes file that `API`
// includes; it is then registered, validated and documented automatically.

import * as z from 'zod';
import { fail, ok } from '../../base/errors.ts';
import { named } from '../../results/schemas/builders.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { editorSchema } from '../../scenario/json-schema.ts';
import { CONSOLE_PROTOCOL } from '../protocol.ts';
import { faultTypeListSchema } from '../schemas/faults.ts';
import { logTailSchema, runReportSchema, runTimelineSchema, stateViewSchema } from '../schemas/live.ts';
import {
  actionResponseSchema,
  commandRequestSchema,
  emptyRequestSchema,
  loginRequestSchema,
  okResponseSchema,
  sessionViewSchema,
} from '../schemas/session.ts';
import { exampleRoutes } from './example-routes.ts';
import { typeRowOf } from './fault-rows.ts';
import { folderRoutes } from './folder-routes.ts';
import { isWatchingShared } from './guest-access.ts';
import { reportRoutes } from './report-routes.ts';
import { type ApiRoute, route } from './route.ts';
import { shareRoute } from './share-route.ts';
import { stateViewOf } from './state.ts';
import { SESSION_COOKIE } from './visitor.ts';

const LOGINS_PER_MINUTE = 10;

const NO_RUN = fail({
  code: 'QUILT_NO_RUN',
  message: 'no run is in progress',
  hint: 'start a scenario, or open the console with a ticket',
});

const sessionRoutes: readonly ApiRoute[] = [
  route({
    method: 'post',
    path: '/api/v1/login',
    role: 'anonymous',
    errorStatuses: [401],
    perMinuteMax: LOGINS_PER_MINUTE,
    summary: 'exchanges a login code from the terminal for a session cookie',
    body: loginRequestSchema,
    answers: okResponseSchema,
    handle({ body: { code }, visitor, reply }, { sessions, isSecure, newLinkHint }) {
      // A browser has one session, which a link to a single run must not narrow.
      if (visitor.by === 'cookie' && visitor.role !== null && sessions.isGuestCode(code)) return ok({ ok: true });
      const token = sessions.login(code);
      if (token === null) {
        return fail({ code: 'QUILT_CONSOLE_CODE', message: 'this link has expired or was already used', hint: newLinkHint });
      }
      reply.setCookie(SESSION_COOKIE, token, { path: '/', httpOnly: true, sameSite: 'strict', secure: isSecure });
      return ok({ ok: true });
    },
  }),
  route({
    method: 'post',
    path: '/api/v1/logout',
    role: 'reader',
    guests: 'any',
    summary: 'ends the current session or revokes the current token',
    body: emptyRequestSchema,
    answers: okResponseSchema,
    handle({ visitor: { by, secret = '' }, reply }, { sessions }) {
      if (by === 'token') sessions.revokeToken(secret);
      else sessions.logout(secret);
      reply.clearCookie(SESSION_COOKIE, { path: '/' });
      return ok({ ok: true });
    },
  }),
  route({
    method: 'get',
    path: '/api/v1/session',
    role: 'reader',
    guests: 'any',
    summary: 'returns the current session and its permissions',
    answers: sessionViewSchema,
    async handle({ visitor: { role, scope } }, { version, mode, swarmId, canSteer, source }) {
      const isOperator = role === 'operator';
      const shared = scope && { runs: scope.runs, isWatched: await isWatchingShared(scope, source()) };
      return ok({
        protocol: CONSOLE_PROTOCOL,
        version,
        mode: mode(),
        swarmId: shared === null ? swarmId() : null,
        canSteer: isOperator && canSteer,
        canStart: isOperator && mode() === 'catapult',
        canShare: isOperator,
        watchesBecause: isOperator ? (canSteer ? null : ('key' as const)) : ('link' as const),
        ...(shared && { shared }),
      });
    },
  }),
  shareRoute,
  route({
    method: 'get',
    path: '/api/v1/openapi.json',
    role: 'reader',
    summary: 'returns the OpenAPI document',
    answers: named('OpenApi', 'An OpenAPI 3.1 document.', z.record(z.string(), z.unknown())),
    handle: (_request, { openApiDocument }) => ok(openApiDocument() as Record<string, unknown>),
  }),
];

const swarmRoutes: readonly ApiRoute[] = [
  route({
    method: 'get',
    path: '/api/v1/status',
    role: 'reader',
    errorStatuses: [409],
    summary: 'returns the current state of the swarm',
    answers: stateViewSchema,
    async handle(_request, { source, wallNowMs }) {
      const feedSource = source();
      if (feedSource === null) return NO_RUN;
      const status = await feedSource.status();
      return status.ok ? ok(stateViewOf(status.value, wallNowMs(), feedSource.isOneMachine)) : status;
    },
  }),
  route({
    method: 'get',
    path: '/api/v1/timeline',
    role: 'reader',
    errorStatuses: [409],
    summary: 'returns the timeline of the watched run',
    query: z.strictObject({
      fromMs: z.coerce.number().int().optional().describe('Return only points after this time, in milliseconds from T0.'),
    }),
    answers: runTimelineSchema,
    async handle({ query: { fromMs } }, { source }) {
      const result = await source()?.timeline(fromMs);
      if (result === undefined) return NO_RUN;
      return result.ok ? ok({ timeline: result.value.timeline, heat: result.value.heat }) : result;
    },
  }),
  route({
    method: 'get',
    path: '/api/v1/report',
    role: 'reader',
    errorStatuses: [409],
    summary: 'returns the report of the watched run after it has finished',
    answers: runReportSchema,
    handle: async (_request, { source }) => (await source()?.report()) ?? NO_RUN,
  }),
  route({
    method: 'get',
    path: '/api/v1/nodes/{node}/log',
    role: 'reader',
    guests: 'watched',
    errorStatuses: [409],
    summary: 'returns the most recent log lines of a node',
    params: z.strictObject({ node: z.string().min(1).max(200).describe('Node ID.') }),
    answers: logTailSchema,
    handle: async ({ params: { node } }, { source }) => (await source()?.log(node)) ?? NO_RUN,
  }),
  route({
    method: 'post',
    path: '/api/v1/orders',
    role: 'operator',
    errorStatuses: [409],
    summary: 'stops or scales the run, or injects or heals a fault',
    body: commandRequestSchema,
    answers: actionResponseSchema,
    handle: ({ body }, { sendCommand }) => sendCommand(body),
  }),
  route({
    method: 'get',
    path: '/api/v1/fault-types',
    role: 'reader',
    summary: 'lists the fault types',
    answers: faultTypeListSchema,
    handle: async () => ok([...(await loadFaultTypes()).values()].map(typeRowOf)),
  }),
  route({
    method: 'get',
    path: '/api/v1/schema',
    role: 'reader',
    summary: 'returns the JSON Schema of scenarios, for editors',
    answers: named('ScenarioSchema', 'A JSON Schema (2020-12).', z.record(z.string(), z.unknown())),
    handle: async () => ok(editorSchema([...(await loadEndpointTypes()).values()], await loadFaultTypes())),
  }),
];

export const API: readonly ApiRoute[] = [...sessionRoutes, ...swarmRoutes, ...folderRoutes, ...reportRoutes, ...exampleRoutes];
