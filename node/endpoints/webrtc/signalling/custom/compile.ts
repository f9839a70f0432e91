// Compiles the steps of custom signaling once per group.

import { z } from 'zod';
import type { Call } from '../../../../http/call.ts';
import { type Capture, compileCapture } from '../../../../http/checks.ts';
import { urlEscape } from '../../../../plan/filters.ts';
import { compileJsonTemplate, compileTemplate, type Template } from '../../../../plan/template.ts';
import { compileWebsocket, type Matcher } from '../../../../websocket/compile.ts';
import { type Condition, connectionFields, sessionFields } from '../../../../websocket/options.ts';
import { streamsOf } from '../../role.ts';
import type { SignallingGroup } from '../../types.ts';
import { allSteps, type CustomOptions, uses, type WrittenStep } from './options.ts';

export interface Step {
  readonly name: string;
  readonly peer: WrittenStep['peer'];
  readonly call: Call | null;
  readonly message: Template | null;
  readonly until: Matcher | null;
  /** Captures from a WebSocket message. An HTTP call carries its captures itself. */
  readonly captures: readonly Capture[];
  /** The local description that the step sends, if any. */
  readonly description: 'offer' | 'answer' | undefined;
}

const SILENT_SOCKET = z.object({ ...connectionFields, ...sessionFields }).parse({ url: 'ws:' });

/** Conditions have the same meaning as in the `websocket` type. */
const matcherOf = (failWhen: Condition | undefined): Matcher | null => compileWebsocket({ ...SILENT_SOCKET, failWhen }).failWhen;

function compileStep(written: WrittenStep, usualName: string, group: SignallingGroup): Step {
  const { name = usualName, url, json, text, until, peer } = written;
  const description = (['offer', 'answer'] as const).find((type) => uses(written, `sdp.${type}`));
  const captures = Object.entries(written.captures).map(([captured, where]) => compileCapture(captured, where));
  if (url === undefined) {
    const message = text !== undefined ? compileTemplate(text) : json !== undefined ? compileJsonTemplate(json) : null;
    return { name, peer, description, captures, message, call: null, until: matcherOf(until) };
  }
  const headers = { ...(text === `\${sdp.${description}}` && { 'content-type': 'application/sdp' }), ...written.headers };
  const call = group.compileCall({ ...written, name, url, headers, captures: 'when' in written ? {} : written.captures });
  return { name, peer, description, captures, call, message: null, until: null };
}

export function compileCustom(options: CustomOptions, group: SignallingGroup) {
  const { socket, keepAlive } = options;
  const list = (steps: readonly WrittenStep[], name: string): Step[] =>
    steps.map((step, index) => compileStep(step, `${name} ${index + 1}`, group));
  return {
    socket: socket && {
      url: compileTemplate(socket.url, urlEscape),
      headers: Object.entries(socket.headers).map(([name, value]) => [name.toLowerCase(), compileTemplate(value)] as const),
      subprotocols: socket.subprotocols,
    },
    steps: list(options.steps, 'step'),
    replies: options.replies.map((reply, index) => ({
      ...compileStep(reply, `reply ${index + 1}`, group),
      when: matcherOf(reply.when) as Matcher,
    })),
    trickle: list(options.trickle, 'trickle'),
    restart: list(options.restart, 'restart'),
    goodbye: list(options.goodbye, 'goodbye'),
    keepAlive: keepAlive && { everyMs: keepAlive.every, step: compileStep(keepAlive, 'keep alive', group) },
    failWhen: matcherOf(options.failWhen),
    receives: streamsOf(group.subscription),
    /** The peer connection whose offers request the streams in `receives`. */
    receiver: allSteps(options).some(([, { peer }]) => peer === 'second') ? 'second' : 'first',
  };
}

export type Script = ReturnType<typeof compileCustom>;
