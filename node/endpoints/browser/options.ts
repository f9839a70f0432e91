// Schema of `behavior:` for a group with `type: browser`: the page, the steps to perform on it, and the camera and
// microphone input. Selectors use Playwright's syntax.

import * as z from 'zod';
import { commandSchema, environmentSchema } from '../../api/program-options.ts';
import { durationSchema, nameSchema } from '../../plan/option-schemas.ts';

const ACTIONS = ['goto', 'fill', 'click', 'wait', 'pause'] as const;
const text = z.string().min(1);

const stepSchema = z
  .strictObject({
    name: nameSchema.optional().describe('Name of the step in the report. The default is the action and its position, such as `click-2`.'),
    goto: text.optional().describe('Navigates to this URL.'),
    fill: text.optional().describe('Types the value of `with` into the field that matches this selector.'),
    with: z.string().optional().describe('Text for `fill`.'),
    click: text.optional().describe('Clicks the element that matches this selector.'),
    wait: text.optional().describe('Waits until an element that matches this selector is visible.'),
    pause: durationSchema.optional().describe('Waits for this duration.'),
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
  url: text.describe(
    'URL of the page to open first. The report shows it as the step `open`. With `command`, the script opens its pages itself, ' +
      'and gets this URL as `QUILT_URL`.',
  ),
  steps: z
    .array(stepSchema)
    .max(100)
    .default([])
    .describe(
      'Actions to perform on the page, one in each step. Selectors are those of Playwright, ' +
        'and select the first visible match. A failed step ends the session.',
    ),
  script: text
    .regex(/\.m[jt]s$/, 'expected a module: ./name.mjs or ./name.mts')
    .optional()
    .describe(
      'A module (`.mjs` or `.mts`) whose default export is called with the page after the steps. It runs inside ' +
        'the worker process. The modules that it imports are not distributed to the nodes.',
    ),
  command: commandSchema
    .optional()
    .describe(
      'A Selenium script in any language, as the program and its arguments. It runs once per session, instead of `steps` and `script`, ' +
        'and must connect to the WebDriver address in `SELENIUM_REMOTE_URL`. No shell is used. Paths that start with `./` are ' +
        "distributed with the scenario. The program starts in the scenario's folder.",
    ),
  environment: environmentSchema
    .optional()
    .describe('Additional environment variables for `command`, which may contain placeholders. Paths are handled as in `command`.'),
  camera: text
    .regex(/\.(y4m|mjpeg)$/, 'expected a .mjpeg or .y4m file: ffmpeg -i clip.mp4 -t 5 camera.mjpeg')
    .optional()
    .describe(
      'An `.mjpeg` or `.y4m` file that is looped as the camera. Create one with `ffmpeg -i ' +
        'clip.mp4 -t 5 camera.mjpeg`. The default is a moving test pattern.',
    ),
  microphone: text
    .regex(/\.wav$/, 'expected a .wav file')
    .optional()
    .describe('A `.wav` file that is looped as the microphone. The default is a series of beeps.'),
  timeout: durationSchema
    .refine((ms) => ms > 0, 'must be more than 0s')
    .default(30_000)
    .describe(
      'Time limit for each step and for establishing a peer connection. With `command`, it is also the time that ' +
        'the script has to ask for a browser, and its default page load timeout.',
    ),
  insecureTls: z.boolean().default(false).describe('Skips certificate verification.'),
  chromium: text
    .optional()
    .describe(
      'Name or absolute path of the browser executable. By default, Chromium or Chrome is located on `PATH`, and on macOS also in `/Applications` and `~/Applications`.',
    ),
  chromedriver: text
    .optional()
    .describe(
      'Name or absolute path of ChromeDriver, for `command`. It must have the major version of the browser. By default, it is located on `PATH`.',
    ),
  flags: z
    .array(z.string().startsWith('--'))
    .max(50)
    .default([])
    .describe('Additional command-line flags for Chromium. Add `--no-sandbox` in a container that does not permit the sandbox.'),
  costMillicores: z
    .number()
    .positive()
    .max(64_000)
    .default(300)
    .describe('CPU cost of one page, in thousandths of a core. Increase it for pages that show many videos.'),
});

export type BrowserOptions = z.output<typeof optionsSchema> & {
  /** Set by `run --once`: a Selenium script that has joined is stopped when it sends no command for this long. */
  readonly idleMsMax?: number;
};
export type BrowserStepOptions = z.output<typeof stepSchema>;
