// Compiles the WebSocket options once per group: the templates for the URL, headers and messages, and the conditions on
// incoming messages. Outgoing messages can use the variables message.id, message.seq, message.sentAtMs and
// message.padding. The two numeric ones are unquoted in JSON.

import { type JsonPath, parseJsonPath } from '../../base/json-path.ts';
import { compileItemList, type ItemList } from '../../plan/for-each.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import type { MessageCondition } from '../../plan/stream-schema.ts';
import { compileJsonTemplate, compileTemplate, type Template } from '../../plan/template.ts';
import { urlEscape } from '../../plan/template-filters.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { compileCapture, compileCheck, type ResponseCapture, type ResponseCheck } from '../http/checks.ts';
import { compileCondition, type MessageMatcher } from '../http/message-condition.ts';
import { RecentMaxLatency } from '../http/recent-max-latency.ts';
import { listSocketSteps, type MessagePayload, type SocketOptions, type SocketStepOptions } from './options.ts';
import { withProtocol } from './protocols.ts';

export const MESSAGE_NAMES = ['message.id', 'message.seq', 'message.sentAtMs', 'message.padding'] as const;
const NUMERIC_NAMES = ['message.seq', 'message.sentAtMs'];
/** Longest pause of a sender, in mean intervals. A Poisson process exceeds it once in a thousand messages. */
const PAUSE_INTERVALS = { even: 1, poisson: 7 } as const;

const usesVariables = (conditions: readonly (MessageCondition | undefined)[]): boolean => JSON.stringify(conditions).includes('${');

/** An outgoing message. */
export interface CompiledMessage {
  readonly template: Template;
  /** True if the template renders to the base64 encoding of a binary message. */
  readonly isBinary: boolean;
  /** True if the template uses any of MESSAGE_NAMES. */
  readonly isNumbered: boolean;
}

export interface SocketStep {
  readonly name: string | undefined;
  readonly message: CompiledMessage | null;
  readonly until: MessageMatcher | null;
  readonly ack: boolean;
  readonly timeoutMs: number;
  readonly checks: readonly ResponseCheck[];
  readonly captures: readonly ResponseCapture[];
  readonly think: ThinkTime | undefined;
  /** Null if the step is not repeated. */
  readonly repeat: number | null;
  readonly list: ItemList | null;
  readonly steps: readonly SocketStep[];
}

export type CompiledWebsocket = Readonly<ReturnType<typeof compileWebsocket>>;

const STEP_TIMEOUT_MS = 10_000;

const pathOf = (text: string): JsonPath => parseJsonPath(text) as JsonPath;

/** `when` selects the messages, and `id` is the path of their message ID. */
const compileSelection = ({ when, id }: { readonly when: MessageCondition; readonly id?: string | undefined }) => ({
  when: compileCondition(when),
  id: id === undefined ? null : pathOf(id),
});

export function compileWebsocket(configured: SocketOptions, recorder?: Recorder) {
  const options = withProtocol(configured);
  const { send, roundTrip, delivery, joinedWhen, failWhen, subprotocols, jsonPrefix = '', replies = [] } = options;
  const compilePayload = (payload: MessagePayload): CompiledMessage => compileMessage(payload, jsonPrefix);
  const stepPayloads = listSocketSteps(options.steps).map(({ step }) => step);
  return {
    url: compileTemplate(options.url, urlEscape),
    headers: Object.entries(options.headers).map(([name, value]) => [name.toLowerCase(), compileTemplate(value)] as const),
    subprotocols,
    /** Prefix that precedes the JSON in messages. */
    jsonPrefix,
    /** True if conditions refer to the endpoint's values, which are otherwise not created. */
    needsValues: usesVariables([joinedWhen, failWhen, roundTrip?.when, delivery?.when, ...replies.map(({ when }) => when)]),
    /** True if any message needs an ID. */
    needsIds: send !== undefined || [...configured.onOpen, ...replies, ...configured.onClose, ...stepPayloads].some(hasMessageNames),
    /** The message with which a server ends the session while leaving the connection open. */
    disconnectMessage: options.disconnectMessage,
    replies: replies.map(({ when, after = null, captures = {}, ack = false, ...payload }) => ({
      after,
      /** The message holds the arguments of a Socket.IO acknowledgment. */
      ack,
      when: compileCondition(when),
      /** Null if the reply only captures values and sends nothing. */
      message: Object.keys(payload).length === 0 ? null : compileMessage(payload, ack ? '' : jsonPrefix),
      captures: Object.entries(captures).map(
        ([name, source]) => [`captured.${name}`, pathOf(typeof source === 'string' ? source : source.json)] as const,
      ),
    })),
    steps: (options.steps ?? []).map((step) => compileStep(step, jsonPrefix, recorder)),
    /** Messages sent when the connection opens, and after the endpoint has joined. */
    onOpen: options.onOpen.map(compilePayload),
    onJoin: options.onJoin.map(compilePayload),
    onClose: options.onClose.map(compilePayload),
    joinedWhen: joinedWhen === undefined ? null : compileCondition(joinedWhen),
    failWhen: failWhen === undefined ? null : compileCondition(failWhen),
    send: send === undefined ? null : { message: compilePayload(send), size: send.size ?? 0, intervalMs: 1000 / send.rate },
    /** Longest pause between two scheduled messages that listeners must allow for. Null if no message is meant for `delivery`. */
    pauseMs: send === undefined || !hasSendTime(send) ? null : (PAUSE_INTERVALS[send.arrivals] * 1000) / send.rate,
    /** `longest` and `hasMatched` are shared by all senders of the group. */
    roundTrip: roundTrip === undefined ? null : { ...compileSelection(roundTrip), longest: new RecentMaxLatency(), hasMatched: false },
    delivery: delivery === undefined ? null : { ...compileSelection(delivery), sentAt: pathOf(delivery.sentAt) },
  };
}

function compileStep(step: SocketStepOptions, jsonPrefix: string, recorder: Recorder | undefined): SocketStep {
  const { name, until, ack = false, checks = [], captures = {}, think, repeat = null, forEach, steps = [] } = step;
  return {
    name,
    message: step.json === undefined && (step.text ?? step.base64) === undefined ? null : compileMessage(step, jsonPrefix),
    until: until === undefined ? null : compileCondition(until),
    ack,
    timeoutMs: step.timeout ?? STEP_TIMEOUT_MS,
    checks: checks.map((check) => compileCheck(check, recorder)),
    captures: Object.entries(captures).map(([captureName, capture]) => compileCapture(captureName, capture)),
    think,
    repeat: repeat === 'until leave' ? Number.POSITIVE_INFINITY : repeat,
    list: forEach === undefined ? null : compileItemList(forEach, step.as),
    steps: steps.map((inner) => compileStep(inner, jsonPrefix, recorder)),
  };
}

const sourceOf = ({ json, text, base64 }: MessagePayload): string => text ?? base64 ?? JSON.stringify(json ?? '');
const hasMessageNames = (payload: MessagePayload): boolean => /\$\{\s*message\./.test(sourceOf(payload));
const hasSendTime = (payload: MessagePayload): boolean => /\$\{\s*message\.sentAtMs/.test(sourceOf(payload));

function compileMessage(payload: MessagePayload, jsonPrefix: string): CompiledMessage {
  const { json, text, base64 } = payload;
  const isNumbered = hasMessageNames(payload);
  if (base64 !== undefined) return { template: compileTemplate(base64), isBinary: true, isNumbered };
  if (text !== undefined) return { template: compileTemplate(text), isBinary: false, isNumbered };
  return { template: compileJsonTemplate(json, NUMERIC_NAMES, jsonPrefix), isBinary: false, isNumbered };
}
