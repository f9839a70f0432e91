// The outputs that write a file of rows, by name. They have a separate table because the statistics thread starts them.

import { csv } from '../../results/present/outputs/csv.ts';
import { json } from '../../results/present/outputs/json.ts';
import type { RunOutputTypes } from '../../results/present/outputs/output.ts';

export const RUN_OUTPUTS: RunOutputTypes = { json, csv };
