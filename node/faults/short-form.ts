// The short form of a fault's options, in which a scenario gives only the value of the main key.

import * as z from 'zod';

/** Accepts the full object, or only the value of its main key. */
export const withShortForm = <Options>(key: string, short: z.ZodType, full: z.ZodType<Options>): z.ZodType<Options> =>
  z.union([short.transform((value): unknown => ({ [key]: value })).pipe(full), full]);

/** A short form with a unit. A bare number is accepted here, so that the later error can name the missing unit. */
export const amountSchema = z.union([z.string(), z.number()]).transform(String);
