// Trusts the private certificate authority from OS_CACERT, or `cacert` in clouds.yaml, as OpenStack's tools do. It is
// added for the whole process, because fetch has no per-call CA list. Instances also need it in order to delete
// themselves (self-delete.ts).

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { trustCaFile } from '../../../node/protocols/tls/process-cas.ts';
import type { CloudComponents } from '../../cloud.ts';

/** User data is limited. A longer file is the system's CA bundle, which instances already have. */
const USER_DATA_PEM_CHARS_MAX = 6_000;

/** Returns the certificates that instances need, or an empty string. Fails with QUILT_OS_CREDENTIALS. */
export function trustCaCertificate(environment: CloudComponents['environment']): Result<string> {
  const path = environment('OS_CACERT') ?? '';
  if (path === '') return ok('');
  const hint = 'it must be the PEM file of the CA that signed the provider’s certificate';
  try {
    const pem = trustCaFile(path).join('\n');
    return ok(pem.length > USER_DATA_PEM_CHARS_MAX ? '' : pem);
  } catch (error) {
    return fail({ code: 'QUILT_OS_CREDENTIALS', message: `OS_CACERT: ${path} cannot be read: ${(error as Error).message}`, hint });
  }
}
