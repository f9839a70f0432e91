// Fault `impairment`: temporarily degrades the last-mile network of a fraction of the endpoints. It takes the same
// options as a group's `impairment`. It needs no scout and no privileges, because the generator impairs its own
// packets.

import { z } from 'zod';
import { type Conditions, checkImpairment, impairmentOf, impairmentShape, percentText, presetShape } from '../plan/impairment.ts';
import { groupsShape, whoText } from '../plan/trouble.ts';
import type { CallerFault } from './fault.ts';

const inFull = impairmentShape.extend({ groups: groupsShape.optional() }).superRefine(checkImpairment);
type Options = z.output<typeof inFull>;

const whoOf = ({ groups = [], share = 1 }: Options) => ({ groups, share });

function conditionsText(conditions: Conditions | null): string {
  if (conditions === null) return '';
  const { loss, bursts, delayMs, jitterMs, reorder, duplicate, rateBps } = conditions;
  const words = [
    loss > 0 && `${percentText(loss)} loss`,
    bursts !== null && `bursts of ${bursts.lengthMs} ms`,
    delayMs > 0 && `${delayMs} ms delay`,
    jitterMs > 0 && `${jitterMs} ms jitter`,
    reorder > 0 && `${percentText(reorder)} reordered`,
    duplicate > 0 && `${percentText(duplicate)} duplicated`,
    rateBps !== null && `${rateBps / 1000} kbit/s`,
  ];
  return words.filter(Boolean).join(', ');
}

function networkText(options: Options): string {
  const { preset, groups: _groups, share: _share, ...figures } = options;
  if (preset !== undefined && Object.keys(figures).length === 0) return preset;
  const impairment = impairmentOf(options);
  const up = conditionsText(impairment.up);
  const down = conditionsText(impairment.down);
  return up === down ? `${up} each way` : [up && `${up} up`, down && `${down} down`].filter(Boolean).join('; ');
}

export const faultType: CallerFault<Options> = {
  type: 'impairment',
  actor: 'callers',
  summary: 'adds loss, delay, jitter or a bandwidth limit to the last mile of a fraction of the endpoints',
  options: z.union([presetShape, inFull]).transform((written) => (typeof written === 'string' ? { preset: written } : written)),
  example: { share: '20%', loss: '5%', delay: '80ms' },
  describe: (options) => `the network of ${whoText(whoOf(options))}: ${networkText(options)}`,
  trouble: (options) => ({ ...whoOf(options), what: impairmentOf(options) }),
};
