// What a person writes under `behavior:` of a group with `type: browser`: a page, what is done on it, and what camera and
// microphone give. Selectors are Playwright's.

import { z } from 'zod';
import { durationShape, nameShape } from '../../plan/option-shapes.ts';

const ACTIONS = ['goto', 'fill', 'click', 'wait', 'pause'] as const;
const text = z.string().min(1);

const stepShape = z
  .strictObject({
    name: nameShape.optional().describe('Of its row in the report; else its action and number.'),
    goto: text.optional().describe('Opens this URL.'),
    fill: text.optional().describe('Types `with` into the field with this selector.'),
    with: z.string().optional(),
    click: text.optional().describe('Clicks what has this selector.'),
    wait: text.optional().describe('Waits until what has this selector is visible.'),
    pause: durationShape.optional(),
  })
  .refine((step) => ACTIONS.filter((action) => step[action] !== undefined).length === 1, `a step has one of ${ACTIONS.join(', ')}`)
  .refine((step) => (step.fill === undefined) === (step.with === undefined), "`fill` and `with` go together: { fill: '#name', with: Ann }");

export const optionsShape = z.strictObject({
  url: text.describe('The page that is opened first.'),
  steps: z.array(stepShape).max(100).default([]).describe('What is done then. A failed one ends the life.'),
  script: text
    .regex(/\.m[jt]s$/, 'expected a module: ./name.mjs or ./name.mts')
    .optional()
    .describe('A module whose default export gets the page after the steps.'),
  camera: text
    .regex(/\.(y4m|mjpeg)$/, 'expected a .mjpeg or .y4m file: ffmpeg -i clip.mp4 -t 5 camera.mjpeg')
    .optional()
    .describe('Played in a loop; else a moving test picture.'),
  microphone: text
    .regex(/\.wav$/, 'expected a .wav file')
    .optional()
    .describe('Played in a loop; else beeps.'),
  timeout: durationShape
    .refine((ms) => ms > 0, 'must be more than 0s')
    .default(30_000)
    .describe('For each step, and for a peer connection to connect.'),
  insecureTls: z.boolean().default(false).describe('Takes any certificate.'),
  chromium: text.optional().describe('Name or absolute path of the program; else it is looked for on PATH.'),
  flags: z.array(z.string().startsWith('--')).max(50).default([]).describe("More of Chromium's own flags."),
  costMillicores: z.number().positive().max(64_000).default(300).describe('Thousandths of a core that one page needs.'),
});

export type BrowserOptions = z.output<typeof optionsShape>;
export type WrittenStep = z.output<typeof stepShape>;
