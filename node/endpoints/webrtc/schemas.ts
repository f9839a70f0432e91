// Option schemas shared by the `webrtc` type and its signaling protocols.

import * as z from 'zod';
import { durationSchema } from '../../plan/option-schemas.ts';

export const httpUrlSchema = z
  .string()
  .regex(/^(https?:\/\/.|\$\{)/, 'expected an http:// or https:// URL')
  .describe('May contain ${...}.');
export const socketUrlSchema = z
  .string()
  .regex(/^(wss?:\/\/.|\$\{)/, 'expected a ws:// or wss:// URL')
  .describe('May contain ${...}.');
export const periodSchema = durationSchema.refine((ms) => ms >= 100, { message: 'at least 100ms' });
