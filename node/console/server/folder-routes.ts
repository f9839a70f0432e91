// API routes for the scenarios, plans, launches and runs in the console's folder. They return an error if the console is
// attached to a ticket or a single run.

import * as z from 'zod';
import { fail, ok, type Result } from '../../base/errors.ts';
import { named } from '../../results/schemas/builders.ts';
import { summarySchema } from '../../results/schemas/summary.ts';
import { maskScenario } from '../../scenario/mask-scenario.ts';
import { FILE_BYTES_MAX } from '../limits.ts';
import type { StartedRun } from '../protocol.ts';
import {
  addedFilesViewSchema,
  fileRequestSchema,
  newScenarioRequestSchema,
  planRequestSchema,
  planViewSchema,
  rerunViewSchema,
  runIdParamsSchema,
  runRowsSchema,
  saveRequestSchema,
  scenarioPathSchema,
  scenarioRowsSchema,
  startedRunSchema,
  startRequestSchema,
} from '../schemas/folder.ts';
import { cloudListSchema, rerunRequestSchema } from '../schemas/instances.ts';
import { runTimelineSchema } from '../schemas/live.ts';
import { actionResponseSchema, okResponseSchema, watchRequestSchema } from '../schemas/session.ts';
import type { CatapultService } from './catapult.ts';
import { type ApiContext, type ApiRoute, route } from './route.ts';
import { scenarioEtag } from './scenario-folder.ts';

/** The largest file in Base64, plus the surrounding JSON. */
const FILE_BODY_BYTES_MAX = Math.ceil((FILE_BYTES_MAX * 4) / 3) + 16 * 1024;

const NO_FOLDER = fail({
  code: 'QUILT_CONSOLE_WATCHES',
  message: 'this console is attached to a single swarm',
  hint: 'to manage scenarios and runs, start quilt-swarm console without a ticket or run folder',
});

/** Calls `use` with the Catapult backend, or fails if the console has none. */
export function withCatapult<T>(
  { catapult }: ApiContext,
  use: (catapult: CatapultService) => Result<T> | Promise<Result<T>>,
): Result<T> | Promise<Result<T>> {
  return catapult === null ? NO_FOLDER : use(catapult);
}

/** A process has no run until its swarm forms. Only operators receive its error output, which may contain secrets. */
function lastStarted(catapult: Pick<CatapultService, 'startedHere' | 'runs'>, isOperator: boolean): StartedRun {
  // Read the process state first: a run that ends in between is reported as running, and the next response is complete.
  const view = catapult.startedHere();
  if (view === null) return { isRunning: false, run: null, complaint: null };
  const run = view.run === null ? null : (catapult.runs().find(({ id }) => id === view.run) ?? null);
  return { isRunning: view.isRunning, run, complaint: isOperator && view.hasFailed ? view.said.join('\n') : null };
}

/** Like `withCatapult`, for an action after which the console watches another run. */
async function switchRun<T>(
  context: ApiContext,
  action: (catapult: CatapultService) => Result<T> | Promise<Result<T>>,
): Promise<Result<T>> {
  const result = await withCatapult(context, action);
  if (result.ok) context.onStarted();
  return result;
}

export const folderRoutes: readonly ApiRoute[] = [
  route({
    method: 'get',
    path: '/api/v1/scenarios',
    role: 'reader',
    errorStatuses: [409],
    summary: "lists the scenarios in the console's folder",
    answers: scenarioRowsSchema,
    handle: (_request, context) => withCatapult(context, (catapult) => ok(catapult.scenarios())),
  }),
  route({
    method: 'get',
    path: '/api/v1/scenario',
    role: 'reader',
    errorStatuses: [404, 409],
    media: 'text/plain',
    summary: 'returns the text of a scenario',
    query: z.strictObject({ path: scenarioPathSchema }),
    answers: named('ScenarioText', 'YAML.', z.string()),
    handle: ({ query: { path }, reply, visitor }, context) =>
      withCatapult(context, (catapult) => {
        const saved = catapult.read(path);
        // An operator saves the text again, and could read the file through a run anyway.
        const text = saved.ok && visitor.role !== 'operator' ? ok(maskScenario(saved.value)) : saved;
        if (text.ok) reply.header('etag', scenarioEtag(text.value));
        return text;
      }),
  }),
  route({
    method: 'put',
    path: '/api/v1/scenario',
    role: 'operator',
    errorStatuses: [404, 409],
    summary: 'saves a scenario',
    body: saveRequestSchema,
    answers: actionResponseSchema,
    handle: ({ body: { path, text, version }, reply }, context) =>
      withCatapult(context, (catapult) => {
        const saved = catapult.save(path, text, version);
        if (saved.ok) reply.header('etag', scenarioEtag(text));
        return saved;
      }),
  }),
  route({
    method: 'post',
    path: '/api/v1/scenarios',
    role: 'operator',
    errorStatuses: [409],
    summary: 'creates a scenario for an http, ws, sip or h323 URL',
    body: newScenarioRequestSchema,
    answers: addedFilesViewSchema,
    handle: ({ body }, context) => withCatapult(context, (catapult) => catapult.createScenario(body)),
  }),
  route({
    method: 'post',
    path: '/api/v1/files',
    role: 'operator',
    errorStatuses: [409],
    bodyBytesMax: FILE_BODY_BYTES_MAX,
    summary: 'adds a scenario, a data table or a file from another tool to the folder',
    body: fileRequestSchema,
    answers: addedFilesViewSchema,
    handle: ({ body }, context) => withCatapult(context, (catapult) => catapult.addFile(body)),
  }),
  route({
    method: 'post',
    path: '/api/v1/plan',
    role: 'reader',
    errorStatuses: [409],
    summary: 'returns the plan of a scenario, or its problems',
    body: planRequestSchema,
    answers: planViewSchema,
    handle: ({ body, visitor }, context) =>
      withCatapult(context, async (catapult) => ok(await catapult.plan(body, visitor.role === 'operator'))),
  }),
  route({
    method: 'get',
    path: '/api/v1/runs',
    role: 'reader',
    errorStatuses: [409],
    summary: "lists the runs in the console's folder, newest first",
    answers: runRowsSchema,
    handle: (_request, context) => withCatapult(context, (catapult) => ok(catapult.runs())),
  }),
  route({
    method: 'post',
    path: '/api/v1/runs',
    role: 'operator',
    errorStatuses: [404, 409],
    summary: 'starts a scenario on local nodes or cloud instances, and watches the run',
    body: startRequestSchema,
    answers: actionResponseSchema,
    handle: ({ body }, context) => switchRun(context, (catapult) => catapult.start(body)),
  }),
  route({
    method: 'get',
    path: '/api/v1/run',
    role: 'reader',
    errorStatuses: [409],
    summary: 'returns the state and outcome of the run that this console started last',
    answers: startedRunSchema,
    handle: ({ visitor }, context) => withCatapult(context, (catapult) => ok(lastStarted(catapult, visitor.role === 'operator'))),
  }),
  route({
    method: 'post',
    path: '/api/v1/watch',
    role: 'operator',
    errorStatuses: [409],
    summary: 'selects which of two concurrent runs to watch: the one that this console started, or the newest',
    body: watchRequestSchema,
    answers: okResponseSchema,
    handle: ({ body: { run } }, context) => switchRun(context, (catapult) => catapult.watch(run)),
  }),
  route({
    method: 'get',
    path: '/api/v1/runs/{id}/summary',
    role: 'reader',
    guests: 'stored',
    errorStatuses: [404, 409],
    summary: 'returns the summary of a stored run',
    params: runIdParamsSchema,
    answers: summarySchema,
    handle: ({ params: { id } }, context) => withCatapult(context, (catapult) => catapult.summary(id)),
  }),
  route({
    method: 'get',
    path: '/api/v1/runs/{id}/timeline',
    role: 'reader',
    guests: 'stored',
    errorStatuses: [404, 409],
    summary: 'returns the timeline of a stored run',
    params: runIdParamsSchema,
    answers: runTimelineSchema,
    handle: ({ params: { id } }, context) => withCatapult(context, (catapult) => catapult.timeline(id)),
  }),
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
    handle: ({ params: { id }, body: { agreedUsd } }, context) => switchRun(context, (catapult) => catapult.rerun(id, agreedUsd)),
  }),
];
