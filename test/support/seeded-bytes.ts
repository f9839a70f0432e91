// Incompressible bytes that are the same in every run.

import { createHash } from 'node:crypto';

export const seededBytes = (length: number, seed = 0): Buffer =>
  createHash('shake128', { outputLength: length }).update(String(seed)).digest();
