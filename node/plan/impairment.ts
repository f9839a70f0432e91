// Schema and types for the network impairment of a caller's access link, for sent (up) and received (down) packets.
// Delay and jitter have the same meaning as in netem. Burst loss follows the Gilbert-Elliott model in time instead of
// packets, because a radio fade lasts equally long for audio and video. The media engine applies the impairment to
// packets.

import * as z from 'zod';
import { bitrateSchema, durationSchema, nameSchema, percentageSchema } from './option-schemas.ts';

/** The conditions in one direction. Probabilities are from 0 to 1. */
export interface LinkConditions {
  /** Independent loss probability per packet, in addition to burst loss. */
  readonly loss: number;
  /** `everyMs` is the mean time between the starts of bursts, and `lengthMs` their mean duration. */
  readonly bursts: { readonly everyMs: number; readonly lengthMs: number; readonly loss: number } | null;
  readonly delayMs: number;
  /** At most `delayMs`. */
  readonly jitterMs: number;
  readonly reorder: number;
  readonly duplicate: number;
  readonly rateBps: number | null;
  /** A packet that would queue longer for bandwidth is dropped. */
  readonly queueMs: number;
}

/** Null means that the direction is not impaired. */
export interface Impairment {
  readonly up: LinkConditions | null;
  readonly down: LinkConditions | null;
}

/** The impairment of a fraction of a group's callers, for their whole sessions. */
export interface ImpairmentMixPart extends Impairment {
  /** The value of their `network` tag. */
  readonly name: string;
  readonly share: number;
}

/** Returns the conditions of all impaired directions. */
export const directionsOf = (impairments: readonly Impairment[]): LinkConditions[] =>
  impairments.flatMap(({ up, down }) => [up, down]).filter((conditions) => conditions !== null);

// Retransmission and concealment hide mild conditions, which therefore fail no request and interrupt no stream.
export const hasMildLoss = ({ loss, bursts, rateBps }: LinkConditions): boolean => loss < 0.01 && bursts === null && rateBps === null;
export const hasMildDelay = ({ delayMs }: LinkConditions): boolean => delayMs < 100;

export const NETWORK_TAG = 'network';
/** The tag value for the unimpaired remainder of a group. */
const UNIMPAIRED_NETWORK = 'clean';

/** Returns a group's mix, plus an unimpaired part for any remainder. */
export function withUnimpairedRemainder(mix: readonly ImpairmentMixPart[]): readonly ImpairmentMixPart[] {
  const share = mix.reduce((rest, part) => rest - part.share, 1);
  return share < 1e-9 ? mix : [...mix, { name: UNIMPAIRED_NETWORK, share, up: null, down: null }];
}

/** Maximum delay and queue time. All packets within that time are held in memory. */
export const WAIT_MS_MAX = 5_000;
const QUEUE_MS = 200;
/** Each part has a separate series for every metric of the group. */
const PARTS_MAX = 8;

const waitSchema = durationSchema.refine((ms) => ms <= WAIT_MS_MAX, { message: `at most ${WAIT_MS_MAX / 1000}s` });

const conditionsSchema = z
  .strictObject({
    loss: percentageSchema.describe(
      'Drops each packet independently with this probability. Over TCP, a lost segment is retransmitted after a ' +
        'round trip and 20 ms, and the data behind it waits. Repeated losses wait 200 ms to 3.2 s.',
    ),
    bursts: z
      .strictObject({
        every: durationSchema.describe('Mean interval between bursts.'),
        length: durationSchema.describe('Mean duration of a burst.'),
        loss: percentageSchema.optional().describe('Percentage of the packets that a burst drops, by default all.'),
      })
      .refine(({ every, length }) => length >= 1 && length < every, { message: '`length` must be at least 1ms, and less than `every`' })
      .describe('Adds burst loss (Gilbert-Elliott model).'),
    delay: waitSchema.describe('One-way delay, up to 5s. The default equals `jitter`.'),
    jitter: waitSchema.describe(
      'Varies the delay uniformly by up to this amount in either direction. RFC 3550 jitter measures about two thirds of it. ' +
        'Packets keep their order, so above 10ms they bunch up, which lowers the jitter and raises the delay.',
    ),
    reorder: percentageSchema.meta({ description: 'Percentage of packets that arrive 30 ms late, after later packets.' }),
    duplicate: percentageSchema.describe('Percentage of packets that are duplicated. SRTP counts the second copy as rejected.'),
    bandwidth: bitrateSchema.describe(
      "Limits the total rate of an endpoint's streams, including headers. Over TCP, the sender waits and nothing is dropped.",
    ),
    queue: waitSchema.meta({ description: 'How long a packet may queue for bandwidth before it is dropped. Default: 200ms.' }),
  })
  .partial();

const linkSchema = conditionsSchema.extend({
  up: conditionsSchema.optional().describe('Conditions that apply only to what the endpoint sends.'),
  down: conditionsSchema.optional().describe('Conditions that apply only to what the endpoint receives.'),
});

/** Round numbers, not measurements. Changing one changes the load of every scenario that uses it, and so its results. */
export const IMPAIRMENT_PRESETS = {
  wifi: { loss: '0.2%', delay: '5ms', jitter: '3ms' },
  'bad-wifi': { loss: '2%', bursts: { every: '5s', length: '150ms' }, delay: '40ms', jitter: '30ms' },
  '4g': { loss: '0.3%', delay: '35ms', jitter: '10ms', up: { bandwidth: '5Mbit' }, down: { bandwidth: '20Mbit' } },
  '3g': { loss: '1.5%', delay: '100ms', jitter: '30ms', up: { bandwidth: '400kbit' }, down: { bandwidth: '1.5Mbit' } },
  satellite: { loss: '0.5%', delay: '300ms', jitter: '10ms', up: { bandwidth: '2Mbit' }, down: { bandwidth: '15Mbit' } },
  offline: { loss: '100%' },
} as const satisfies Record<string, z.input<typeof linkSchema>>;

export const presetSchema = z.enum(Object.keys(IMPAIRMENT_PRESETS) as (keyof typeof IMPAIRMENT_PRESETS)[]);

/** The keys shared by a group's impairment and the fault. Each adds its own keys and then applies `checkImpairment`. */
export const impairmentSchema = linkSchema.extend({
  preset: presetSchema.optional().meta({ description: 'Predefined conditions. Other keys override its values.' }),
  percentage: percentageSchema
    .optional()
    .describe(
      "Percentage of the endpoints that are affected, by default all. The selection depends only on the seed and the endpoint's index.",
    ),
});
type ImpairmentInput = z.output<typeof impairmentSchema>;

function conditionsOf(input: ImpairmentInput, direction: keyof Impairment): LinkConditions | null {
  const preset = linkSchema.parse(input.preset === undefined ? {} : IMPAIRMENT_PRESETS[input.preset]);
  const all = { ...preset, ...preset[direction], ...input, ...input[direction] };
  const { loss = 0, bursts, jitter = 0, delay = jitter, reorder = 0, duplicate = 0, bandwidth = null, queue = QUEUE_MS } = all;
  if (loss + delay + jitter + reorder + duplicate === 0 && bursts === undefined && bandwidth === null) return null;
  return {
    loss,
    bursts: bursts === undefined ? null : { everyMs: bursts.every, lengthMs: bursts.length, loss: bursts.loss ?? 1 },
    delayMs: delay,
    jitterMs: jitter,
    reorder,
    duplicate,
    rateBps: bandwidth,
    queueMs: queue,
  };
}

export const impairmentOf = (input: ImpairmentInput): Impairment => ({
  up: conditionsOf(input, 'up'),
  down: conditionsOf(input, 'down'),
});

export function checkImpairment(input: ImpairmentInput, context: z.RefinementCtx): void {
  if (context.issues.length > 0) return;
  const { up, down } = impairmentOf(input);
  if (up === null && down === null)
    context.addIssue('no impairment is set: give a preset, or loss, bursts, delay, jitter, reorder, duplicate or bandwidth');
  const invalid = [up, down].find((conditions) => conditions !== null && conditions.jitterMs > conditions.delayMs);
  if (invalid) context.addIssue(`a jitter of ${invalid.jitterMs}ms needs at least as much delay, but the delay is ${invalid.delayMs}ms`);
}

const partSchema = impairmentSchema
  .extend({
    name: nameSchema
      .optional()
      .describe(
        'Value of the `network` tag for these endpoints. The default is the preset, or ' +
          'else `impaired`. Unimpaired endpoints have the value `clean`.',
      ),
  })
  .superRefine(checkImpairment);

/** The `impairment` key of a group. */
export const impairmentMixSchema = z
  .union([presetSchema, partSchema, z.array(partSchema).min(1).max(PARTS_MAX)])
  .transform((input, context): readonly ImpairmentMixPart[] => {
    const list: z.output<typeof partSchema>[] = typeof input === 'string' ? [{ preset: input }] : [input].flat();
    const parts = list.map((part) => ({
      name: part.name ?? part.preset ?? 'impaired',
      share: part.percentage ?? 1,
      ...impairmentOf(part),
    }));
    const total = parts.reduce((sum, { share }) => sum + share, 0);
    if (total > 1 + 1e-9)
      context.addIssue(`the percentages add up to ${percentText(total)}: give each part a \`percentage\`, at most 100% in total`);
    const duplicateName = [UNIMPAIRED_NETWORK, ...parts.map(({ name }) => name)].find((name, index, all) => all.indexOf(name) < index);
    if (duplicateName !== undefined) context.addIssue(`the name '${duplicateName}' is already in use: give each part a unique \`name\``);
    return parts;
  })
  .describe(
    'Simulated network conditions of the group: a preset, explicit values, or a list of these ' +
      'with a `percentage` each. They apply to both directions, and to the media of calls but not ' +
      "their signaling. TCP's congestion control is not modeled.",
  );

export const percentText = (share: number): string => `${Number((share * 100).toFixed(4))}%`;
