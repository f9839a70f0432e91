// Reads the console of a Nova server. The call is not among the minimum access rules, because all actions on a server
// share one path, so a rule for it would also allow rebuilding any server of the project or changing its password.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { BOOT_LOG_LINES_MAX, type CloudErrorCause } from '../../cloud.ts';
import type { OpenStackContext } from './context.ts';

const ACCESS_RULE_HINT = 'an application credential needs an access rule for POST /**/servers/{id}/action';
const HINTS: Partial<Record<CloudErrorCause, string>> = {
  credentials: ACCESS_RULE_HINT,
  permission: ACCESS_RULE_HINT,
  'not-found': 'a server that has deleted itself leaves no log',
};

export async function fetchServerConsole({ api }: OpenStackContext, id: string): Promise<Result<string>> {
  const result = await api.call<{ readonly output?: string }>({
    service: 'compute',
    method: 'POST',
    path: `/servers/${id}/action`,
    body: { 'os-getConsoleOutput': { length: BOOT_LOG_LINES_MAX } },
    action: 'read the console',
  });
  return result.ok ? ok(result.value.output ?? '') : fail({ ...result.error, hint: HINTS[result.error.cause] });
}
