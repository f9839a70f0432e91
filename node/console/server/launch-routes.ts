// API routes for cloud providers and for repeating a stored run. Instance specifications are passed to `launch` as
// arguments: the schema limits their number and length, and `launch` validates their meaning.

import { ok } from '../../base/errors.ts';
import { rerunViewSchema, runIdParamsSchema } from '../schemas/folder.ts';
import { cloudListSchema, rerunRequestSchema } from '../schemas/instances.ts';
import { actionResponseSchema } from '../schemas/session.ts';
import { withCatapult } from './folder-routes.ts';
import { type ApiRoute, route } from './route.ts';

export const launchRoutes: readonly ApiRoute[] = [
  route({
    method: 'get',
    path: '/api/v1/clouds',
    role: 'reader',
    errorStatuses: [409],
    summary: 'lists the cloud providers and any problems with them',
    answers: cloudListSchema,
    handle: (_request, context) => withCatapult(context, async (catapult) => ok(await catapult.clouds())),
  }),
  route({
    method: 'get',
    path: '/api/v1/runs/{id}/again',
    role: 'operator',
    errorStatuses: [404, 409],
    summary: 'returns the arguments of a stored run, without its secrets',
    params: runIdParamsSchema,
    answers: rerunViewSchema,
    handle: ({ params: { id } }, context) => withCatapult(context, (catapult) => catapult.rerunInfo(id)),
  }),
  route({
    method: 'post',
    path: '/api/v1/runs/{id}/again',
    role: 'operator',
    errorStatuses: [404, 409],
    summary: 'repeats a stored run',
    params: runIdParamsSchema,
    body: rerunRequestSchema,
    answers: actionResponseSchema,
    handle: ({ params: { id }, body: { agreedUsd } }, context) =>
      withCatapult(context, async (catapult) => {
        const started = await catapult.rerun(id, agreedUsd);
        if (started.ok) context.onStarted();
        return started;
      }),
  }),
];
