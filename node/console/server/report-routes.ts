// API routes that read all stored metrics of finished runs: the HTML report, and the comparison of two runs. They have the
// same access rules as the JSON summaries.

import type { FastifyReply } from 'fastify';
import * as z from 'zod';
import { readRun } from '../../app/history/compared-run.ts';
import { reportHtmlOf } from '../../app/report/report-html.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { type ComparedRun, compareRuns, type RunComparisonResult } from '../../results/compare/runs.ts';
import { comparableRun, spelledOutSecrets } from '../../results/compare/secrets.ts';
import { named } from '../../results/schemas/builders.ts';
import { runComparisonSchema, runPairParamsSchema } from '../schemas/comparison.ts';
import { runIdParamsSchema } from '../schemas/folder.ts';
import type { CatapultService } from './catapult.ts';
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

async function compareStoredRuns(catapult: CatapultService, ids: readonly [string, string]): Promise<Result<RunComparisonResult>> {
  const runs: ComparedRun[] = [];
  const secrets: string[] = [];
  for (const id of ids) {
    const [folder, summary] = [catapult.folder(id), await catapult.summary(id)];
    if (!summary.ok) return summary;
    // A run that lost its coordinator has no summary file, and is compared by its rebuilt summary alone.
    const read = folder.ok ? await readRun(folder.value, {}) : folder;
    runs.push({ ...(read.ok ? read.value : { summary: summary.value, profile: null }), label: id });
    if (folder.ok) secrets.push(...secretsOf(folder.value));
  }
  secrets.push(...spelledOutSecrets(runs));
  return ok(compareRuns(comparableRun(runs[0]!, secrets), comparableRun(runs[1]!, secrets)));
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
  route({
    method: 'get',
    path: '/api/v1/runs/{id}/comparison/{other}',
    role: 'reader',
    errorStatuses: [404, 409],
    perMinuteMax: DOWNLOADS_PER_MINUTE,
    summary: 'compares a second stored run with the first',
    params: runPairParamsSchema,
    answers: runComparisonSchema,
    handle: ({ params: { id, other } }, context) => withCatapult(context, (catapult) => compareStoredRuns(catapult, [id, other])),
  }),
];
