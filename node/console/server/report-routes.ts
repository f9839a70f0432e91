// API routes that download the HTML report of a finished run. They have the same access rules as the JSON summaries.

import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { reportHtmlOf } from '../../app/report/report-html.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { named } from '../../results/schemas/builders.ts';
import { runIdParamsSchema } from '../schemas/folder.ts';
import { withCatapult } from './folder-routes.ts';
import { type ApiRoute, route } from './route.ts';

/** Each download reads all stored metrics of the run. */
const DOWNLOADS_PER_MINUTE = 20;

const NO_RUN_FOLDER = fail({
  code: 'QUILT_NO_RUN',
  message: 'this console has no run folder to build the HTML report from',
  hint: 'run quilt-swarm report on the machine that has the run folder, or on the artifact store',
});

const DOWNLOAD = {
  method: 'get',
  role: 'reader',
  errorStatuses: [404, 409],
  media: 'text/html',
  perMinuteMax: DOWNLOADS_PER_MINUTE,
  answers: named('ReportHtml', 'A self-contained HTML page, as written by quilt-swarm report.', z.string()),
} as const;

async function download(folder: string, reply: FastifyReply): Promise<Result<string>> {
  const report = await reportHtmlOf(folder);
  if (!report.ok) return report;
  reply.header('content-disposition', `attachment; filename="report-${report.value.runId.replace(/[^\w-]/g, '_')}.html"`);
  return ok(report.value.html);
}

export const reportRoutes: readonly ApiRoute[] = [
  route({
    ...DOWNLOAD,
    path: '/api/v1/report.html',
    summary: 'downloads the HTML report of the watched run after it has finished',
    handle({ reply }, { source }) {
      const folder = source()?.folder ?? null;
      return folder === null ? NO_RUN_FOLDER : download(folder, reply);
    },
  }),
  route({
    ...DOWNLOAD,
    path: '/api/v1/runs/{id}/report.html',
    summary: "downloads the HTML report of a finished run in the console's folder",
    params: runIdParamsSchema,
    handle: ({ params: { id }, reply }, context) =>
      withCatapult(context, (catapult) => {
        const folder = catapult.folder(id);
        return folder.ok ? download(folder.value, reply) : folder;
      }),
  }),
];
