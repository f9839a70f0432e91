// A caller's last mile as a scenario writes it, and as numbers: what happens to the packets that it sends (up) and to those
// that come for it (down). Delay and jitter mean what they mean to netem. Bursts are the model of Gilbert and Elliott in
// time and not in packets, because a fade of the radio lasts as long for a voice as for a video. What is done to a packet
// is media/mile-lane.ts.

import { z } from 'zod';
import { bitrateShape, durationShape, nameShape, shareShape } from './option-shapes.ts';

/** Of one direction. Shares are from 0 to 1. */
export interface Conditions {
  /** Of each packet by itself, beside what bursts take. */
  readonly loss: number;
  /** Means: from the start of one to that of the next, and of one. */
  readonly bursts: { readonly everyMs: number; readonly lengthMs: number; readonly loss: number } | null;
  readonly delayMs: number;
  /** At most `delayMs`. */
  readonly jitterMs: number;
  readonly reorder: number;
  readonly duplicate: number;
  readonly rateBps: number | null;
  /** A packet that would wait longer for the bandwidth is lost. */
  readonly queueMs: number;
}

/** Null = that direction is left alone. */
export interface Impairment {
  readonly up: Conditions | null;
  readonly down: Conditions | null;
}

/** Some callers of a group, for as long as they live. */
export interface MixPart extends Impairment {
  /** The value of their tag `network`. */
  readonly name: string;
  readonly share: number;
}

/** The endpoint types whose packets go through our own engine. */
export const IMPAIRED_TYPES: readonly string[] = ['h323', 'rtp', 'sip', 'webrtc'];
export const NETWORK_TAG = 'network';
/** Its value for the rest of a group. */
const CLEAN_NETWORK = 'clean';

/** The parts of a group, with the rest where there is one. */
export function withCleanRest(mix: readonly MixPart[]): readonly MixPart[] {
  const share = mix.reduce((rest, part) => rest - part.share, 1);
  return share < 1e-9 ? mix : [...mix, { name: CLEAN_NETWORK, share, up: null, down: null }];
}

/** Of a delay, and of a queue: all packets of that time lie in memory. */
export const WAIT_MS_MAX = 5_000;
const QUEUE_MS = 200;
/** Each has its own series of every metric of the group. */
const PARTS_MAX = 8;

const waitShape = durationShape.refine((ms) => ms <= WAIT_MS_MAX, { message: `at most ${WAIT_MS_MAX / 1000}s` });

const conditionsShape = z
  .strictObject({
    loss: shareShape.meta({ description: 'Packets that are lost, each by itself: 2%.' }),
    bursts: z
      .strictObject({ every: durationShape, length: durationShape, loss: shareShape.optional() })
      .refine(({ every, length }) => length >= 1 && length < every, { message: '`length` must be at least 1ms, and less than `every`' })
      .meta({ description: 'Times in which all packets are lost, or the share `loss`; both durations are means.' }),
    delay: waitShape.meta({ description: 'One way: 40ms.' }),
    jitter: waitShape.meta({ description: 'The delay is up to so much more or less. Packets keep their order.' }),
    reorder: shareShape.meta({ description: 'Packets that come 30 ms late, behind later ones.' }),
    duplicate: shareShape.meta({ description: 'Packets that come twice.' }),
    bandwidth: bitrateShape.meta({ description: 'For all streams of a caller together, with IP and UDP headers: 800kbit.' }),
    queue: waitShape.meta({ description: 'How long a packet may wait for the bandwidth before it is lost. Default: 200ms.' }),
  })
  .partial();

const linkShape = conditionsShape.extend({
  up: conditionsShape.optional().meta({ description: 'Only for what the caller sends.' }),
  down: conditionsShape.optional().meta({ description: 'Only for what the caller receives.' }),
});

/** Round figures of our own choice, no measurements. A scenario that names one has them in its plan: they stay. */
const PRESETS = {
  wifi: { loss: '0.2%', delay: '5ms', jitter: '3ms' },
  'bad-wifi': { loss: '2%', bursts: { every: '5s', length: '150ms' }, delay: '40ms', jitter: '30ms' },
  '4g': { loss: '0.3%', delay: '35ms', jitter: '10ms', up: { bandwidth: '5Mbit' }, down: { bandwidth: '20Mbit' } },
  '3g': { loss: '1.5%', delay: '100ms', jitter: '30ms', up: { bandwidth: '400kbit' }, down: { bandwidth: '1.5Mbit' } },
  satellite: { loss: '0.5%', delay: '300ms', jitter: '10ms', up: { bandwidth: '2Mbit' }, down: { bandwidth: '15Mbit' } },
  offline: { loss: '100%' },
} as const satisfies Record<string, z.input<typeof linkShape>>;

export const presetShape = z.enum(Object.keys(PRESETS) as (keyof typeof PRESETS)[]);

/** What a group and a fault both say. Each adds its own keys, and then `checkImpairment`. */
export const impairmentShape = linkShape.extend({
  preset: presetShape.optional().meta({ description: 'Figures to start from; what stands beside it wins.' }),
  share: shareShape.optional().meta({ description: 'Of the callers. Default: 100%.' }),
});
type Written = z.output<typeof impairmentShape>;

function conditionsOf(written: Written, direction: keyof Impairment): Conditions | null {
  const preset = linkShape.parse(written.preset === undefined ? {} : PRESETS[written.preset]);
  const all = { ...preset, ...preset[direction], ...written, ...written[direction] };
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

export const impairmentOf = (written: Written): Impairment => ({ up: conditionsOf(written, 'up'), down: conditionsOf(written, 'down') });

export function checkImpairment(written: Written, context: z.RefinementCtx): void {
  if (context.issues.length > 0) return;
  const { up, down } = impairmentOf(written);
  if (up === null && down === null)
    context.addIssue('impairs nothing: give a preset, or loss, bursts, delay, jitter, reorder, duplicate or bandwidth');
  const early = [up, down].find((each) => each !== null && each.jitterMs > each.delayMs);
  if (early) context.addIssue(`a jitter of ${early.jitterMs}ms needs a delay of at least as much, and it is ${early.delayMs}ms`);
}

const partShape = impairmentShape
  .extend({ name: nameShape.optional().meta({ description: 'Their tag `network`. Default: the preset, or impaired.' }) })
  .superRefine(checkImpairment);

/** The key `impairment` of a group. */
export const mixShape = z
  .union([presetShape, partShape, z.array(partShape).min(1).max(PARTS_MAX)])
  .transform((written, context): readonly MixPart[] => {
    const list: z.output<typeof partShape>[] = typeof written === 'string' ? [{ preset: written }] : [written].flat();
    const parts = list.map((part) => ({ name: part.name ?? part.preset ?? 'impaired', share: part.share ?? 1, ...impairmentOf(part) }));
    const total = parts.reduce((sum, { share }) => sum + share, 0);
    if (total > 1 + 1e-9) context.addIssue(`the shares add up to ${percentText(total)}: give each a \`share\`, at most 100% together`);
    const taken = [CLEAN_NETWORK, ...parts.map(({ name }) => name)].find((name, index, all) => all.indexOf(name) < index);
    if (taken !== undefined) context.addIssue(`the name '${taken}' is taken: give each part a \`name\` of its own`);
    return parts;
  })
  .meta({
    description: "The callers' own network: a preset, figures, or a list of these with a `share` each. For h323, rtp, sip and webrtc.",
  });

export const percentText = (share: number): string => `${Number((share * 100).toFixed(4))}%`;
