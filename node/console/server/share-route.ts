// The API route that creates a read-only link: to stored runs, to the watched run, or to the whole console.

import { realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { olderFirst } from '../../results/present/view/run-pairs.ts';
import { shareRequestSchema, shareViewSchema } from '../schemas/session.ts';
import { withCatapult } from './folder-routes.ts';
import { runIdOfSource } from './guest-access.ts';
import { type ApiContext, route } from './route.ts';
import type { GuestScope } from './sessions.ts';

const LOOPBACK_HOST = /^(localhost|.*\.localhost|127\.\d+\.\d+\.\d+|\[::1?\])$/;

/** Returns null if other computers can reach the origin. */
export function loopbackWarning(origin: string): string | null {
  const { hostname = '' } = URL.parse(origin) ?? {};
  if (!LOOPBACK_HOST.test(hostname)) return null;
  return `This link points to ${hostname}, so it works only on this computer or through a tunnel. For a link that others can open, start the console with --listen and --host, and open it under that name.`;
}

/** Resolves `latest`, because a link must keep its run when a newer one starts. */
const storedScope = (context: ApiContext, ids: readonly string[]): Result<GuestScope> | Promise<Result<GuestScope>> =>
  withCatapult(context, (catapult) => {
    const runs: string[] = [];
    for (const id of ids) {
      const folder = catapult.folder(id);
      if (!folder.ok) return folder;
      runs.push(id === 'latest' ? basename(realpathSync(folder.value)) : id);
    }
    return ok({ runs, watchedRunId: null });
  });

/** Includes the run's folder, so that the link still opens the report after the console has switched to another run. */
async function watchedScope({ source, catapult }: ApiContext, runId: string): Promise<Result<GuestScope>> {
  const watched = source();
  if ((await runIdOfSource(watched)) !== runId)
    return fail({ code: 'QUILT_OTHER_RUN', message: `this console is not watching run ${runId}`, hint: 'share it from the list of runs' });
  const folder = catapult === null ? null : (watched?.folder ?? null);
  return ok({ runs: folder === null ? [] : [basename(folder)], watchedRunId: runId });
}

/** The page compares the newer run with the older one, in whichever order they were selected. */
async function inPageOrder({ catapult }: ApiContext, runs: readonly string[]): Promise<readonly string[]> {
  const [left, right] = runs;
  if (catapult === null || left === undefined || right === undefined) return runs;
  const [first, second] = await Promise.all([catapult.summary(left), catapult.summary(right)]);
  if (!first.ok || !second.ok) return runs;
  return olderFirst({ id: left, summary: first.value }, { id: right, summary: second.value }).map(({ id }) => id);
}

function commandOf(runs: readonly string[], watchedArgs: readonly string[]): string {
  const folders = runs.map((id) => `runs/${id}`);
  if (folders.length > 1) return shellJoin('quilt-swarm', 'compare', ...folders, '--out', 'html=comparison.html');
  return shellJoin('quilt-swarm', 'console', ...(folders.length > 0 ? folders : watchedArgs), '--share');
}

export const shareRoute = route({
  method: 'post',
  path: '/api/v1/share',
  role: 'operator',
  errorStatuses: [404, 409],
  summary: 'creates a read-only link to certain runs, or to the whole console',
  body: shareRequestSchema,
  answers: shareViewSchema,
  async handle({ host, body: { runs, runId } }, context) {
    const { sessions, isSecure, watchedArgs } = context;
    const scope = await (runs !== undefined ? storedScope(context, runs) : runId !== undefined ? watchedScope(context, runId) : ok(null));
    if (!scope.ok) return scope;
    // The link uses the host name from the request, which has already been validated.
    const origin = `${isSecure ? 'https' : 'http'}://${host}`;
    const warning = loopbackWarning(origin);
    return ok({
      link: `${origin}/login#${scope.value === null ? sessions.code('reader') : sessions.guestCode(scope.value)}`,
      command: commandOf(await inPageOrder(context, scope.value?.runs ?? []), watchedArgs()),
      ...(warning === null ? {} : { warning }),
    });
  },
});
