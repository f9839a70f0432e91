// API routes that read all stored metrics of finished runs: the HTML report, the comparison of two runs, the trend of a
// scenario and the result of a capacity search. They have the same access rules as the JSON summaries.

import type { FastifyReply } from 'fastify';
import * as z from 'zod';
import { readRun } from '../../app/history/compared-run.ts';
import { evaluateRuns } from '../../app/history/gate.ts';
import { reportHtmlOf } from '../../app/report/report-html.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { ComparedRun } from '../../results/judge/compare/runs.ts';
import { comparableRun, spelledOutSecrets } from '../../results/judge/compare/secrets.ts';
import { comparePage, type EvaluatedRun, type FinalVerdicts } from '../../results/present/html/compare-page.ts';
import { named } from '../../results/schemas/builders.ts';
import type { Verdict } from '../../results/schemas/summary-types.ts';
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

/** The pages that the console shows in a frame. */
const FRAMED = {
  ...DOWNLOAD,
  isFramed: true,
  perMinuteMax: 60,
  answers: named('PageHtml', 'A self-contained HTML page, as written by quilt-swarm compare, trend or size.', z.string()),
} as const;

interface Comparison {
  readonly first: ComparedRun;
  readonly second: EvaluatedRun;
  readonly finalVerdicts: FinalVerdicts;
}

async function download(folder: string, reply: FastifyReply): Promise<Result<string>> {
  const report = await reportHtmlOf(folder);
  if (!report.ok) return report;
  reply.header('content-disposition', `attachment; filename="report-${report.value.runId.replace(/[^\w-]/g, '_')}.html"`);
  return ok(report.value.html);
}

async function compareStoredRuns(catapult: CatapultService, ids: readonly [string, string]): Promise<Result<Comparison>> {
  const runs: ComparedRun[] = [];
  const secrets: string[] = [];
  const finalVerdicts = new Map<string, Verdict>();
  for (const id of ids) {
    const [folder, summary] = [catapult.folder(id), await catapult.summary(id)];
    if (!summary.ok) return summary;
    finalVerdicts.set(id, summary.value.verdict);
    // A run that lost its coordinator has no summary file, and is compared by its rebuilt summary alone.
    const read = folder.ok ? await readRun(folder.value, {}) : folder;
    runs.push({ ...(read.ok ? read.value : { summary: summary.value, profile: null }), label: id });
    if (folder.ok) secrets.push(...secretsOf(folder.value));
  }
  secrets.push(...spelledOutSecrets(runs));
  const first = comparableRun(runs[0]!, secrets);
  const evaluated = await evaluateRuns(first, runs.slice(1), { budgets: [], worseMax: null, failsInconclusive: false }, secrets);
  return evaluated.ok ? ok({ first, second: evaluated.value[0]!, finalVerdicts }) : evaluated;
}

export const reportRoutes: readonly ApiRoute[] = [
  route({
    ...DOWNLOAD,
    path: '/api/v1/report.html',
    guests: 'watched',
    summary: 'downloads the HTML report of the watched run after it has finished',
    handle({ reply }, { source }) {
      const folder = source()?.folder ?? null;
      return folder === null ? NO_RUN_FOLDER : download(folder, reply);
    },
  }),
  route({
    ...DOWNLOAD,
    path: '/api/v1/runs/{id}/report.html',
    guests: 'stored',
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
    guests: 'stored',
    errorStatuses: [404, 409],
    perMinuteMax: DOWNLOADS_PER_MINUTE,
    summary: 'compares a second stored run with the first',
    params: runPairParamsSchema,
    answers: runComparisonSchema,
    async handle({ params: { id, other } }, context) {
      const compared = await withCatapult(context, (catapult) => compareStoredRuns(catapult, [id, other]));
      return compared.ok ? ok(compared.value.second.comparison) : compared;
    },
  }),
  route({
    ...FRAMED,
    path: '/api/v1/runs/{id}/comparison/{other}/report.html',
    guests: 'stored',
    summary: 'returns the comparison of a second stored run with the first as an HTML page with charts',
    params: runPairParamsSchema,
    async handle({ params: { id, other } }, context) {
      const compared = await withCatapult(context, (catapult) => compareStoredRuns(catapult, [id, other]));
      return compared.ok ? ok(comparePage(compared.value.first, [compared.value.second], compared.value.finalVerdicts)) : compared;
    },
  }),
  route({
    ...FRAMED,
    path: '/api/v1/runs/{id}/size.html',
    guests: 'stored',
    summary: 'returns the result of a capacity search as an HTML page',
    params: runIdParamsSchema,
    handle: ({ params: { id } }, context) => withCatapult(context, (catapult) => catapult.capacityPage(id)),
  }),
  route({
    ...FRAMED,
    path: '/api/v1/trend.html',
    summary: 'returns the trend of a scenario over its stored runs as an HTML page',
    query: z.strictObject({ scenario: z.string().min(1).max(1024).describe('Scenario name.') }),
    handle: ({ query: { scenario } }, context) => withCatapult(context, (catapult) => catapult.trendPage(scenario)),
  }),
];
