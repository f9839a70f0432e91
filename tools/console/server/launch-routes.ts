// API routes for cloud providers and for repeating a stored run. Instance specifications are passed to `launch` as
// arguments: the schema limits their number and length, and `launch` validates their meaning.

import { ok } from '../../../node/base/errors.ts';
import { againView, runId } from '../schemas/folder.ts';
import { againRequest, cloudList } from '../schemas/machines.ts';
import { done } from '../schemas/session.ts';
import { inFolder } from './folder-routes.ts';
import { type RouteRow, route } from './route.ts';

export const launchRoutes: readonly RouteRow[] = [
  route({
    method: 'get',
    path: '/api/v1/clouds',
    role: 'reader',
    refused: [409],
    summary: 'lists the cloud providers and any problems with them',
    answers: cloudList,
    handle: (_asked, context) => inFolder(context, async (catapult) => ok(await catapult.clouds())),
  }),
  route({
    method: 'get',
    path: '/api/v1/runs/{id}/again',
    role: 'operator',
    refused: [404, 409],
    summary: 'returns the arguments of a stored run, which may contain secrets',
    params: runId,
    answers: againView,
    handle: ({ params: { id } }, context) => inFolder(context, (catapult) => catapult.again(id)),
  }),
  route({
    method: 'post',
    path: '/api/v1/runs/{id}/again',
    role: 'operator',
    refused: [404, 409],
    summary: 'repeats a stored run',
    params: runId,
    body: againRequest,
    answers: done,
    handle: ({ params: { id }, body: { agreedUsd } }, context) =>
      inFolder(context, async (catapult) => {
        const started = await catapult.startAgain(id, agreedUsd);
        if (started.ok) context.onStarted();
        return started;
      }),
  }),
];
