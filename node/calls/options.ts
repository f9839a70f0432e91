// What a person writes about a participant's calls, the same for every calling endpoint type: the steps of `do:`, the
// PIN, when it counts as joined, how it answers and redials. A type puts `callOptions` among its own keys and gives its
// own steps to `stepsShape`; `compileCalls` makes of both what a conversation carries out.

import { z } from 'zod';
import { durationShape, type Think, thinkShape } from '../plan/option-shapes.ts';
import { compileTemplate, joinTemplates, type Template } from '../plan/template.ts';
import type { Call } from './types.ts';

const digitsShape = z.string().regex(/^(\$\{[^{}]+\}|[0-9*#A-Da-d])+$/, 'expected digits 0-9 * # A-D, or ${...}');

/** Things to do in a call. Each is a map of one key, so that a list reads like a script. */
const commonSteps = [
  z.strictObject({ talk: thinkShape.describe('Send and receive.') }),
  z.strictObject({ mute: thinkShape.describe('Stop sending, go on receiving.') }),
  z.strictObject({ hold: thinkShape.describe('Both sides pause, then go on.') }),
  z.strictObject({ dtmf: digitsShape.describe('Press keys: RFC 4733 events, or by signalling where the peer cannot.') }),
  z.strictObject({ rejoin: thinkShape.describe('Hang up, wait, call again.') }),
  z.strictObject({ leave: z.literal(true).describe('Hang up; the life is over.') }),
] as const;
type CommonStep = z.output<(typeof commonSteps)[number]>;

const STEPS_MAX = 100;

/** The list under `do:`, with the steps that only this type knows. */
export const stepsShape = <Own extends readonly z.ZodType[]>(...own: Own) =>
  z
    .array(z.union([...commonSteps, ...own]))
    .min(1)
    .max(STEPS_MAX);

/** Default of `do:`: whoever says nothing stays and talks. */
export const TALK_ON: [CommonStep] = [{ talk: { distribution: 'fixed', ms: 3_600_000 } }];

export const callOptions = {
  answer: z
    .strictObject({ after: thinkShape.default({ distribution: 'fixed', ms: 0 }), ring: z.boolean().default(true) })
    .optional()
    .describe('How an endpoint that waits answers.'),
  pin: z
    .strictObject({
      digits: digitsShape,
      after: durationShape.default(500),
      early: z.boolean().optional().describe('Already into the menu that is heard before the answer.'),
    })
    .optional()
    .describe('Keys pressed after the answer, e.g. ${meeting.passcode}#.'),
  joinedWhen: z.enum(['answered', 'media']).default('answered').describe('The endpoint is in: with the answer, or with the first packet.'),
  repeat: z.boolean().default(false).describe('The steps start again when they are through; otherwise the last state stays.'),
  redial: z
    .strictObject({ attempts: z.int().min(0).max(1000).default(3), wait: thinkShape, factor: z.number().min(1).max(10).default(2) })
    .optional()
    .describe('After a call that failed or was dropped; what the target asks to wait is honoured. Default: the life ends.'),
  peerHangUp: z
    .enum(['failure', 'normal'])
    .optional()
    .describe('What it is when the other side hangs up. Default: failure for who called, normal for who answered.'),
  answerTimeout: durationShape.default(60_000).describe('A call that nobody answers for this long is taken back.'),
};

const callShape = z.object(callOptions);
/** With what a conversation has to know of `media:` (media-options.ts). */
export type CallOptions = z.output<typeof callShape> & {
  readonly media: { readonly firstPacketWithin: number; readonly silenceMax: number };
};

/** A step of a type's own: a request, whose `text` is rendered anew each time, or a state that lasts for a while. */
export type OwnStep<C extends Call> =
  | { readonly text: Template | null; readonly perform: (call: C, text: string, done: () => void) => void }
  | { readonly think: Think; readonly turn: (call: C, isOn: boolean, done: () => void) => void };

type CommonCallStep =
  | { readonly kind: 'talk' | 'mute' | 'hold' | 'rejoin'; readonly think: Think }
  | { readonly kind: 'dtmf'; readonly digits: Template }
  | { readonly kind: 'leave' };

export type CallStep<C extends Call> = CommonCallStep | { readonly kind: 'own'; readonly own: OwnStep<C> };

/** What all calls of a group's participants are like. */
export interface CallBehavior<C extends Call> {
  readonly options: CallOptions;
  /** False: they wait for calls. */
  readonly isCalling: boolean;
  readonly pin: { readonly digits: Template; readonly afterMs: number; readonly isEarly: boolean } | null;
  readonly steps: readonly CallStep<C>[];
}

/** `compileOwn`: what becomes of the steps that `stepsShape` was given; absent where it was given none. */
export function compileCalls<C extends Call, Own extends object>(
  options: CallOptions & { readonly do: readonly (CommonStep | Own)[] },
  isCalling: boolean,
  compileOwn: (step: Own) => OwnStep<C> = unknownStep,
): CallBehavior<C> {
  const { pin } = options;
  return {
    options,
    isCalling,
    pin: pin === undefined ? null : { digits: compileKeys(pin.digits), afterMs: pin.after, isEarly: pin.early === true },
    steps: options.do.map((step) => compileStep(step as CommonStep) ?? { kind: 'own', own: compileOwn(step as Own) }),
  };
}

/** Invitations print a PIN as `123 456 789`, and no telephone has a key for the blanks. */
const compileKeys = (digits: string): Template =>
  joinTemplates([compileTemplate(digits)], ([text = '']) => text.replace(/[\s\p{Cf}.-]+/gu, ''));

function unknownStep(step: object): never {
  throw new Error(`no step: ${JSON.stringify(step)}`);
}

function compileStep(step: CommonStep): CommonCallStep | null {
  if ('talk' in step) return { kind: 'talk', think: step.talk };
  if ('mute' in step) return { kind: 'mute', think: step.mute };
  if ('hold' in step) return { kind: 'hold', think: step.hold };
  if ('rejoin' in step) return { kind: 'rejoin', think: step.rejoin };
  if ('dtmf' in step) return { kind: 'dtmf', digits: compileKeys(step.dtmf) };
  return 'leave' in step ? { kind: 'leave' } : null;
}
