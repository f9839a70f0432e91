// The listen and TLS rules shared by `console --listen` and the `--console` flag. Traffic on a non-loopback address can
// be intercepted, so it requires a certificate or an explicit --insecure.

import { readFileSync } from 'node:fs';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';

const LOOPBACK = /^(127\.\d+\.\d+\.\d+|::1|localhost)$/;

export interface ListenFlags {
  readonly listen: ListenAddress;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly insecure?: boolean | undefined;
}

/** `prefix` is the prefix of the flags that the hints name. Fails with QUILT_CONSOLE_TLS. */
export function tlsOf(
  { listen, tlsCert, tlsKey, insecure }: ListenFlags,
  prefix = '--',
): Result<{ readonly cert: string; readonly key: string } | null> {
  const tlsFailure = (message: string, hint?: string): Result<never> => {
    const problem: Problem = { code: 'QUILT_CONSOLE_TLS', message };
    return fail(hint === undefined ? problem : { ...problem, hint });
  };
  if (tlsCert !== undefined && tlsKey !== undefined) {
    try {
      return ok({ cert: readFileSync(tlsCert, 'utf8'), key: readFileSync(tlsKey, 'utf8') });
    } catch (error) {
      return tlsFailure(`cannot read the certificate or key: ${(error as Error).message}`, 'both must be PEM files');
    }
  }
  if ((tlsCert ?? tlsKey) !== undefined)
    return tlsFailure('TLS needs both a certificate and a key', `${prefix}tls-cert FILE ${prefix}tls-key FILE`);
  if (LOOPBACK.test(listen.host) || insecure === true) return ok(null);
  return tlsFailure(
    `unencrypted traffic on ${listen.host} can be intercepted`,
    `use ${prefix}tls-cert and ${prefix}tls-key, or ${prefix}insecure if the network is trusted (an ssh -L tunnel needs neither)`,
  );
}
