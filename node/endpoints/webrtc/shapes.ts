// Option schemas shared by the `webrtc` type and its signaling protocols.

import { z } from 'zod';
import { durationShape } from '../../plan/option-shapes.ts';

export const httpUrlShape = z
  .string()
  .regex(/^(https?:\/\/.|\$\{)/, 'expected an http:// or https:// URL')
  .describe('May contain ${...}.');
export const socketUrlShape = z
  .string()
  .regex(/^(wss?:\/\/.|\$\{)/, 'expected a ws:// or wss:// URL')
  .describe('May contain ${...}.');
export const periodShape = durationShape.refine((ms) => ms >= 100, { message: 'at least 100ms' });
