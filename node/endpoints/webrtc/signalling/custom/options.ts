// Schema and validation of `custom:`. Each step is an HTTP call (if it has a `url`) or a WebSocket message, with the
// same keys as in the `http` and `websocket` types.

import { z } from 'zod';
import type { Problem } from '../../../../base/errors.ts';
import { callFields, judgeCall } from '../../../../plan/call-shape.ts';
import { compileTemplate } from '../../../../plan/template.ts';
import { conditionShape, connectionFields } from '../../../../websocket/options.ts';
import { httpUrlShape, periodShape, socketUrlShape } from '../../shapes.ts';

const { name, json, text, captures, method, query, form, auth, retries, expect, checks, headers } = callFields;
const ofCalls = { method, query, form, auth, retries, expect, checks, headers: headers.unwrap().optional() };

const stepFields = {
  name,
  url: httpUrlShape.optional(),
  json,
  text,
  until: conditionShape.optional().describe('Wait for a message that matches this condition.'),
  captures: captures.describe(
    'Values to capture from the response or message. Captures named offer, answer and candidate go to the peer connection.',
  ),
  peer: z
    .enum(['first', 'second'])
    .default('first')
    .describe('The peer connection that the step applies to. The second one only receives.'),
  ...ofCalls,
};

export type WrittenStep = z.output<z.ZodObject<typeof stepFields>>;

function judgeStep(step: WrittenStep, context: z.RefinementCtx): void {
  const complain = (message: string, ...path: string[]): void => context.addIssue({ code: 'custom', message, path });
  judgeCall(step, context);
  if (step.url !== undefined)
    return step.until === undefined
      ? undefined
      : complain('an HTTP call waits only for its response: put until in a separate step', 'until');
  for (const key of Object.keys(ofCalls)) if (key in step) complain('applies only to an HTTP call, but this step has no url', key);
  if (step.until !== undefined || 'when' in step) return;
  if (Object.keys(step.captures).length > 0) complain('needs a message to capture from: select one with until', 'captures');
  else if (step.json === undefined && step.text === undefined)
    complain('a step must call a url, send json or text, or wait for a message with until');
}

const stepsShape = z.array(z.strictObject(stepFields).superRefine(judgeStep)).max(30);
const replyShape = z
  .strictObject({ when: conditionShape, ...stepFields })
  .omit({ until: true })
  .superRefine(judgeStep);

export const customShape = z
  .strictObject({
    socket: z
      .strictObject({ url: socketUrlShape, headers: connectionFields.headers, subprotocols: connectionFields.subprotocols })
      .optional()
      .describe('Opened before the first step that needs it.'),
    steps: stepsShape.default([]).describe('Steps that join the participant. ${sdp.offer} and ${sdp.answer} are its local descriptions.'),
    replies: z
      .array(replyShape)
      .max(30)
      .default([])
      .describe('Steps that run whenever a matching message arrives: first the captures, then the send.'),
    trickle: stepsShape
      .default([])
      .describe('Steps that run for each local ${candidate}. By default candidates are included in the descriptions.'),
    restart: stepsShape.default([]).describe('Steps for ice.restartEvery, in which ${sdp.offer} has new ICE credentials.'),
    keepAlive: z
      .strictObject({ every: periodShape, ...stepFields })
      .superRefine(judgeStep)
      .optional(),
    failWhen: conditionShape.optional().describe('A message that matches this condition fails the visit.'),
    goodbye: stepsShape.default([]),
  })
  .describe('Custom signaling, described step by step.');

export type CustomOptions = z.output<typeof customShape>;

/** Returns all steps, each with its key path. */
export function allSteps(options: CustomOptions): (readonly [key: string, step: WrittenStep])[] {
  const listed = (['steps', 'replies', 'trickle', 'restart', 'goodbye'] as const).flatMap((list) =>
    options[list].map((step, index) => [`${list}[${index}]`, step] as const),
  );
  return options.keepAlive === undefined ? listed : [...listed, ['keepAlive', options.keepAlive]];
}

export const uses = (step: WrittenStep, wanted: string): boolean => compileTemplate(JSON.stringify(step)).names.includes(wanted);

export function checkCustom(options: CustomOptions): Problem[] {
  const problems: Problem[] = [];
  const refuse = (key: string, message: string, hint: string): void =>
    void problems.push({ code: 'QUILT_WEBRTC_STEPS', key, message, hint });
  const steps = allSteps(options);
  for (const [key, step] of steps) {
    const isCaptured = (what: string): boolean => steps.some(([, other]) => other.peer === step.peer && what in other.captures);
    if (options.socket === undefined && (step.url === undefined || 'when' in step))
      refuse(key, 'messages need a WebSocket', 'add socket: { url: ... }');
    if (uses(step, 'sdp.offer') && !isCaptured('answer'))
      refuse(key, 'no step captures the answer to this offer', 'add captures: { answer: $.sdp }');
    if (uses(step, 'sdp.answer') && !isCaptured('offer'))
      refuse(key, 'no step captures the offer for this answer', 'add captures: { offer: $.sdp }');
    if (uses(step, 'candidate') && !key.startsWith('trickle')) refuse(key, '${candidate} has no value here', 'put this step under trickle');
  }
  if (!steps.some(([, step]) => uses(step, 'sdp.offer') || uses(step, 'sdp.answer')))
    refuse('steps', 'no step sends a description', 'send ${sdp.offer}, or ${sdp.answer} to a captured offer');
  return problems;
}
