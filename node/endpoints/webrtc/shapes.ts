// Pieces of options that the type and its signallings share.

import { z } from 'zod';
import { durationShape } from '../../plan/option-shapes.ts';

export const httpUrlShape = z
  .string()
  .regex(/^(https?:\/\/.|\$\{)/, 'expected an http:// or https:// URL')
  .describe('May hold ${...}.');
export const socketUrlShape = z
  .string()
  .regex(/^(wss?:\/\/.|\$\{)/, 'expected a ws:// or wss:// URL')
  .describe('May hold ${...}.');
export const periodShape = durationShape.refine((ms) => ms >= 100, { message: 'at least 100ms' });
