// Schema of `behavior:` for a group with `type: browser`: the page, the steps to perform on it, and the camera and
// microphone input. Selectors use Playwright's syntax.

import { z } from 'zod';
import { durationSchema, nameSchema } from '../../plan/option-schemas.ts';

const ACTIONS = ['goto', 'fill', 'click', 'wait', 'pause'] as const;
const text = z.string().min(1);

const stepSchema = z
  .strictObject({
    name: nameSchema.optional().describe('Name of the step in the report. Defaults to its action and number.'),
    goto: text.optional().describe('Opens this URL.'),
    fill: text.optional().describe('Types `with` into the field with this selector.'),
    with: z.string().optional(),
    click: text.optional().describe('Clicks the element with this selector.'),
    wait: text.optional().describe('Waits until the element with this selector is visible.'),
    pause: durationSchema.optional(),
  })
  .refine(
    (step) => ACTIONS.filter((action) => step[action] !== undefined).length === 1,
    `a step needs exactly one of ${ACTIONS.join(', ')}`,
  )
  .refine(
    (step) => (step.fill === undefined) === (step.with === undefined),
    "`fill` and `with` must be used together: { fill: '#name', with: Ann }",
  );

export const optionsSchema = z.strictObject({
  url: text.describe('URL of the first page to open.'),
  steps: z.array(stepSchema).max(100).default([]).describe('Steps to perform on the page. A failed step ends the session.'),
  script: text
    .regex(/\.m[jt]s$/, 'expected a module: ./name.mjs or ./name.mts')
    .optional()
    .describe('A module whose default export is called with the page after the steps.'),
  camera: text
    .regex(/\.(y4m|mjpeg)$/, 'expected a .mjpeg or .y4m file: ffmpeg -i clip.mp4 -t 5 camera.mjpeg')
    .optional()
    .describe('Video file for the camera, played in a loop. Defaults to a moving test pattern.'),
  microphone: text
    .regex(/\.wav$/, 'expected a .wav file')
    .optional()
    .describe('Audio file for the microphone, played in a loop. Defaults to beeps.'),
  timeout: durationSchema
    .refine((ms) => ms > 0, 'must be more than 0s')
    .default(30_000)
    .describe('Timeout for each step, and for a peer connection to connect.'),
  insecureTls: z.boolean().default(false).describe('Skips TLS certificate verification.'),
  chromium: text.optional().describe('Name or absolute path of the Chromium executable. By default it is searched for on PATH.'),
  flags: z.array(z.string().startsWith('--')).max(50).default([]).describe('Additional Chromium command-line flags.'),
  costMillicores: z.number().positive().max(64_000).default(300).describe('CPU that one page needs, in millicores.'),
});

export type BrowserOptions = z.output<typeof optionsSchema>;
export type BrowserStepOptions = z.output<typeof stepSchema>;
