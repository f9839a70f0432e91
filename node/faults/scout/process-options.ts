// The options with which process, CPU and memory faults name an entry of `processes` in scout.yaml.

import * as z from 'zod';
import { nameSchema } from '../../plan/option-schemas.ts';
import { withShortForm } from '../short-form.ts';

export const processNameSchema = nameSchema.describe('An entry of `processes` in scout.yaml.');

/** The options of a type that acts on one process, whose name alone is the short form. */
export const processOptions = <Fields extends z.ZodRawShape>(fields: Fields) =>
  withShortForm('process', z.string(), z.strictObject({ process: processNameSchema, ...fields }));

/** The option of a type that uses up a resource with a helper process. */
export const hogWithinSchema = nameSchema
  .optional()
  .describe('An entry of `processes` in scout.yaml. The helper process joins its cgroup and consumes its limit.');
