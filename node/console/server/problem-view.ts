// Converts a problem to its API form, with null for absent fields.

import type { Problem } from '../../base/errors.ts';
import type { ProblemView } from '../protocol.ts';

export const problemView = ({ code, message, hint, line, column, key }: Problem): ProblemView => ({
  code,
  message,
  hint: hint ?? null,
  line: line ?? null,
  column: column ?? null,
  key: key ?? null,
});
