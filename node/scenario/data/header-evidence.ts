// Decides whether messages may quote the first row of a table. In a file without a header line, that row is a user's data,
// and nothing tells which of its cells is the password.

import { isSecretName, looseName } from '../../base/secrets.ts';
import { nearest } from '../../base/suggest.ts';

const USUAL_COLUMN =
  /^(?:(?:user|first|last|full|display)?(?:name|id)|user|login|account|e?mail|phone|address|city|country|number|password|pin|token|url)$/;
/** These names are also common as the login, role or password of a test account, so one of them alone proves nothing. */
const USUAL_VALUE = /^(?:user|login|account|password|token)$/;

/** A row is a header for certain if it has a name that the scenario uses, or one that tables usually have. */
export function isCertainHeader(columns: readonly string[], usedNames: readonly string[]): boolean {
  const known = columns.filter((column) => usedNames.includes(column) || USUAL_COLUMN.test(looseName(column)));
  return known.length >= Math.min(2, columns.length) || known.some((column) => !USUAL_VALUE.test(looseName(column)));
}

/** Of an uncertain header, only likely misspellings are quoted. That excludes secret names, because `password1` may be a password. */
export function quotableColumns(columns: readonly string[], usedNames: readonly string[]): readonly string[] {
  if (isCertainHeader(columns, usedNames)) return columns;
  const ordinaryNames = usedNames.filter((name) => !isSecretName(name));
  return columns.filter((column) => nearest(column, ordinaryNames) !== null);
}
