// Compiles the steps of custom signaling once per group.

import { compileJsonTemplate, compileTemplate, type Template } from '../../../../plan/template.ts';
import { urlEscape } from '../../../../plan/template-filters.ts';
import { compileCapture, type ResponseCapture } from '../../../../protocols/http/checks.ts';
import type { CompiledRequest } from '../../../../protocols/http/compile-request.ts';
import type { MessageMatcher } from '../../../../protocols/http/message-condition.ts';
import { compileCondition } from '../../../../protocols/http/message-condition.ts';
import { receiveCountsOf } from '../../publish-subscribe.ts';
import type { SignalingGroup } from '../../types.ts';
import { allSteps, type CustomSignalingOptions, type CustomStepOptions, stepUsesVariable } from './options.ts';

export interface CustomStep {
  readonly name: string;
  readonly peer: CustomStepOptions['peer'];
  readonly call: CompiledRequest | null;
  readonly message: Template | null;
  readonly until: MessageMatcher | null;
  /** Captures from a WebSocket message. An HTTP call carries its captures itself. */
  readonly captures: readonly ResponseCapture[];
  /** The local description that the step sends, if any. */
  readonly description: 'offer' | 'answer' | undefined;
}

function compileStep(configured: CustomStepOptions, defaultName: string, group: SignalingGroup): CustomStep {
  const { name = defaultName, url, json, text, until, peer } = configured;
  const description = (['offer', 'answer'] as const).find((type) => stepUsesVariable(configured, `sdp.${type}`));
  const captures = Object.entries(configured.captures).map(([captureName, source]) => compileCapture(captureName, source));
  if (url === undefined) {
    const message = text !== undefined ? compileTemplate(text) : json !== undefined ? compileJsonTemplate(json) : null;
    return { name, peer, description, captures, message, call: null, until: until === undefined ? null : compileCondition(until) };
  }
  const headers = { ...(text === `\${sdp.${description}}` && { 'content-type': 'application/sdp' }), ...configured.headers };
  const request = group.compileCall({ ...configured, name, url, headers, captures: 'when' in configured ? {} : configured.captures });
  return { name, peer, description, captures, call: request, message: null, until: null };
}

export function compileCustomSignaling(options: CustomSignalingOptions, group: SignalingGroup) {
  const { socket, keepAlive } = options;
  const compileSteps = (steps: readonly CustomStepOptions[], name: string): CustomStep[] =>
    steps.map((step, index) => compileStep(step, `${name} ${index + 1}`, group));
  return {
    socket: socket && {
      url: compileTemplate(socket.url, urlEscape),
      headers: Object.entries(socket.headers).map(([name, value]) => [name.toLowerCase(), compileTemplate(value)] as const),
      subprotocols: socket.subprotocols,
    },
    steps: compileSteps(options.steps, 'step'),
    replies: options.replies.map((reply, index) => ({
      ...compileStep(reply, `reply ${index + 1}`, group),
      when: compileCondition(reply.when),
    })),
    trickle: compileSteps(options.trickle, 'trickle'),
    restart: compileSteps(options.restart, 'restart'),
    // The steps keep their released names, which thresholds and baselines refer to.
    onClose: compileSteps(options.onClose, 'goodbye'),
    keepAlive: keepAlive && { everyMs: keepAlive.every, step: compileStep(keepAlive, 'keep alive', group) },
    failWhen: options.failWhen && compileCondition(options.failWhen),
    receives: receiveCountsOf(group.subscription),
    /** The peer connection whose offers request the streams in `receives`. */
    receiver: allSteps(options).some(([, { peer }]) => peer === 'second') ? 'second' : 'first',
  };
}

export type CustomScript = ReturnType<typeof compileCustomSignaling>;
