// The outputs that write a file of rows, by name. They have a separate table because the statistics thread starts them.

import { csv } from '../../results/outputs/csv.ts';
import { json } from '../../results/outputs/json.ts';
import type { RunOutputTypes } from '../../results/outputs/output.ts';

export const RUN_OUTPUTS: RunOutputTypes = { json, csv };
