// Schema and validation of `custom:`. Each step is an HTTP call (if it has a `url`) or a WebSocket message, with the
// same keys as in the `http` and `websocket` types.

import * as z from 'zod';
import type { Problem } from '../../../../base/errors.ts';
import { callFields, validateCall } from '../../../../plan/http-call-schema.ts';
import { messageConditionSchema } from '../../../../plan/stream-schema.ts';
import { compileTemplate } from '../../../../plan/template.ts';
import { connectionFields } from '../../../../protocols/websocket/options.ts';
import { httpUrlSchema, periodSchema, socketUrlSchema } from '../../schemas.ts';

const { name, json, text, captures, method, query, form, auth, retries, expect, redirects, redirected, endsAt, checks, headers } =
  callFields;
const httpCallFields = {
  method: method.describe('HTTP method of a step with `url`. The default is POST.'),
  query,
  form,
  auth,
  retries,
  expect,
  redirects,
  redirected,
  endsAt,
  checks,
  headers: headers.unwrap().optional().describe('Headers of a step with `url`.'),
};

const stepFields = {
  name,
  url: httpUrlSchema
    .optional()
    .describe('Makes the step an HTTP request to this URL. Any other step sends `json` or `text` on the socket.'),
  json: json.describe('JSON body or message.'),
  text,
  until: messageConditionSchema.optional().describe('Wait for a message that matches this condition.'),
  captures: captures.describe(
    'Values to capture from the response or message. Captures named offer, answer and candidate go to the peer connection. For ' +
      "`turns`, capture the participants' endpoint IDs as `talkers`, and the active speaker as `speaker`.",
  ),
  peer: z
    .enum(['first', 'second'])
    .default('first')
    .describe('The peer connection that the step applies to. The second one only receives.'),
  ...httpCallFields,
};

export type CustomStepOptions = z.output<z.ZodObject<typeof stepFields>>;

function validateStep(step: CustomStepOptions, context: z.RefinementCtx): void {
  const addIssue = (message: string, ...path: string[]): void => context.addIssue({ code: 'custom', message, path });
  validateCall(step, context);
  if (step.url !== undefined)
    return step.until === undefined
      ? undefined
      : addIssue('an HTTP call waits only for its response: put until in a separate step', 'until');
  for (const key of Object.keys(httpCallFields)) if (key in step) addIssue('applies only to an HTTP call, but this step has no url', key);
  if (step.until !== undefined || 'when' in step) return;
  if (Object.keys(step.captures).length > 0) addIssue('needs a message to capture from: select one with until', 'captures');
  else if (step.json === undefined && step.text === undefined)
    addIssue('a step must call a url, send json or text, or wait for a message with until');
}

const stepsSchema = z.array(z.strictObject(stepFields).superRefine(validateStep)).max(30);
const replySchema = z
  .strictObject({ when: messageConditionSchema.describe('Selects the incoming messages.'), ...stepFields })
  .omit({ until: true })
  .superRefine(validateStep);

export const customSignalingSchema = z
  .strictObject({
    socket: z
      .strictObject({
        url: socketUrlSchema.describe('A `ws://` or `wss://` URL.'),
        headers: connectionFields.headers,
        subprotocols: connectionFields.subprotocols,
      })
      .optional()
      .describe('The signaling WebSocket. It is opened before the first step that needs it, or else after the last step.'),
    steps: stepsSchema.default([]).describe('Steps that join the participant. ${sdp.offer} and ${sdp.answer} are its local descriptions.'),
    replies: z
      .array(replySchema)
      .max(30)
      .default([])
      .describe(
        'Handlers for incoming messages that no step is waiting for. For each message that ' +
          'matches `when`, the captures are applied and then the step is sent.',
      ),
    trickle: stepsSchema
      .default([])
      .describe('Steps that run for each local ICE candidate. Without them, candidates are included in the session description.'),
    restart: stepsSchema.default([]).describe('Steps that run for `ice.restartEvery`. In them, `${sdp.offer}` has new ICE credentials.'),
    keepAlive: z
      .strictObject({ every: periodSchema.describe('Interval at which the step is repeated.'), ...stepFields })
      .superRefine(validateStep)
      .optional()
      .describe('A step that is repeated at the interval `every`.'),
    failWhen: messageConditionSchema.optional().describe('A message that matches this condition disconnects the participant.'),
    onClose: stepsSchema.default([]).describe('Steps that run when the participant leaves.'),
  })
  .describe('Custom signaling, described step by step.');

export type CustomSignalingOptions = z.output<typeof customSignalingSchema>;

/** Returns all steps, each with its key path. */
export function allSteps(options: CustomSignalingOptions): (readonly [key: string, step: CustomStepOptions])[] {
  const listed = (['steps', 'replies', 'trickle', 'restart', 'onClose'] as const).flatMap((list) =>
    options[list].map((step, index) => [`${list}[${index}]`, step] as const),
  );
  return options.keepAlive === undefined ? listed : [...listed, ['keepAlive', options.keepAlive]];
}

export const stepUsesVariable = (step: CustomStepOptions, variable: string): boolean =>
  compileTemplate(JSON.stringify(step)).names.includes(variable);

export function checkCustomSignaling(options: CustomSignalingOptions): Problem[] {
  const problems: Problem[] = [];
  const addProblem = (key: string, message: string, hint: string): void =>
    void problems.push({ code: 'QUILT_WEBRTC_STEPS', key, message, hint });
  const steps = allSteps(options);
  for (const [key, step] of steps) {
    const isCaptured = (captureName: string): boolean =>
      steps.some(([, other]) => other.peer === step.peer && captureName in other.captures);
    if (options.socket === undefined && (step.url === undefined || 'when' in step))
      addProblem(key, 'messages need a WebSocket', 'add socket: { url: ... }');
    if (stepUsesVariable(step, 'sdp.offer') && !isCaptured('answer'))
      addProblem(key, 'no step captures the answer to this offer', 'add captures: { answer: $.sdp }');
    if (stepUsesVariable(step, 'sdp.answer') && !isCaptured('offer'))
      addProblem(key, 'no step captures the offer for this answer', 'add captures: { offer: $.sdp }');
    if (stepUsesVariable(step, 'candidate') && !key.startsWith('trickle'))
      addProblem(key, '${candidate} has no value here', 'put this step under trickle');
  }
  if (!steps.some(([, step]) => stepUsesVariable(step, 'sdp.offer') || stepUsesVariable(step, 'sdp.answer')))
    addProblem('steps', 'no step sends a description', 'send ${sdp.offer}, or ${sdp.answer} to a captured offer');
  return problems;
}
