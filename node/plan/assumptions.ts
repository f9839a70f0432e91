// The values that planning needs but cannot derive from a behavior, such as the size of a response. A group's `assume` key and
// the flag --assume replace their defaults. They affect neither the load nor the plan hash.

import * as z from 'zod';
import { bitrateSchema, sizeSchema } from './option-schemas.ts';

export const assumptionsSchema = z.strictObject({
  bitrate: bitrateSchema.optional().describe('Bit rate of the HLS rendition that a viewer plays, or of one received WebRTC publisher.'),
  response: sizeSchema.optional().describe('Mean size of an HTTP response as it is transferred, with its headers.'),
  message: sizeSchema.optional().describe('Mean size of a received WebSocket message, or of an event of an HTTP stream.'),
  receivers: z.coerce
    .number()
    .min(1)
    .max(1e7)
    .optional()
    .describe('Number of users that get each WebSocket message that one of them sends.'),
  sent: bitrateSchema.optional().describe('All that one endpoint sends. It replaces the estimate.'),
  received: bitrateSchema.optional().describe('All that one endpoint receives. It replaces the estimate.'),
  memory: sizeSchema.optional().describe('Memory of one endpoint.'),
});

/** Rates are in bits per second, and sizes in bytes. */
export type Assumptions = z.output<typeof assumptionsSchema>;
export type AssumptionName = keyof Assumptions;
