// Validates client certificates that come from a group's data rows. A cell may hold a private key, so messages name the
// row and not its content.

import type { Problem } from '../../base/errors.ts';
import type { DataTable } from '../../plan/scenario-types.ts';
import { tlsFileProblems } from '../../protocols/http/transport/connection-settings.ts';
import { compileUserCertificate, hasUserCertificates, isPemText } from '../../protocols/tls/secure-context.ts';
import type { TlsOptions } from '../../protocols/tls/tls-offer.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';
import { namesBelow } from './named-values.ts';
import { ESCAPE_HINT, escapeOf, rowsOf, tableWith } from './row-files.ts';
import { mappingOf } from './schema.ts';

/** Every worker validates the scenario again, and parsing a key takes about a millisecond. Later rows are parsed on first use. */
const PARSED_ROWS_MAX = 100;
const SUPPORTED_TYPES = ['http', 'script', 'websocket'];

const problem = (key: string, message: string, hint: string): Problem[] => [{ code: 'QUILT_TLS_FILES', key, message, hint }];

function userTlsOf(options: unknown): TlsOptions | null {
  const { cert, key, pfx } = mappingOf(mappingOf(options).tls);
  return hasUserCertificates({ cert: String(cert), key: String(key), pfx: String(pfx) }) ? (mappingOf(options).tls as TlsOptions) : null;
}

/** The keys of the problems are relative to the behavior. */
export function userCertificateProblems(type: string, behavior: unknown, tables: readonly DataTable[], files: ScenarioFiles): Problem[] {
  const { connections, stream, socket, clients } = mappingOf(behavior);
  const tls = userTlsOf(behavior);
  const isNested = [stream, socket, ...Object.values(mappingOf(clients))].some(userTlsOf);
  if (isNested || (tls !== null && !SUPPORTED_TYPES.includes(type)))
    return problem('', `a certificate for each user works only in behavior.tls of ${SUPPORTED_TYPES.join(', ')}`, 'name one file instead');
  const usedColumns = namesBelow(tls).filter((name) => name.startsWith('data.'));
  const data = tableWith(usedColumns, tables) ?? tables[0];
  // Without a table, the placeholders are reported as unknown.
  if (tls === null || data === undefined) return [];
  if (connections === 'shared') return problem('connections', 'users with their own certificates cannot share connections', 'remove it');
  if (data.perIteration !== undefined)
    return problem('tls', `a user keeps its certificate, but each iteration takes a new row of ${data.name}`, 'give each user one row');
  return rowProblems(tls, data, files);
}

function rowProblems(tls: TlsOptions, table: DataTable, files: ScenarioFiles): Problem[] {
  const certificateOf = compileUserCertificate(tls);
  let rowCount = 0;
  for (const { values, where } of rowsOf(table)) {
    const certificate = certificateOf(values);
    if (certificate === null)
      return problem('tls', `uses a placeholder that is not a column of ${table.file}`, 'write a path such as ./certs/${data.user}.pem');
    for (const name of ['cert', 'key', 'pfx'] as const) {
      const [source, written = ''] = [certificate[name], tls[name]];
      if (source === undefined || (name !== 'pfx' && isPemText(source))) continue;
      if (!files.fileExists(source))
        return problem(`tls.${name}`, `${where} gives neither an existing file nor PEM text`, 'paths are relative to the scenario');
      const way = source === written ? null : escapeOf(source, written, files);
      if (way !== null) return problem(`tls.${name}`, `the path in ${where} ${way}`, ESCAPE_HINT);
    }
    const [invalid] = ++rowCount <= PARSED_ROWS_MAX ? tlsFileProblems(certificate, files) : [];
    if (invalid !== undefined) return [{ ...invalid, message: `${where} ${invalid.message}` }];
  }
  return [];
}
