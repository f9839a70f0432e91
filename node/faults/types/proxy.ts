// Fault `proxy`: slows, hangs, cuts or refuses the TCP connections through one of a scout's proxies, or answers their HTTP
// requests with an error. It needs no privileges. Unlike `delay` and `bandwidth`, it acts on the byte stream of each
// connection, so it never drops or reorders packets.

import * as z from 'zod';
import { assert } from '../../base/assert.ts';
import { formatDuration, parseDuration } from '../../base/duration.ts';
import { ok } from '../../base/errors.ts';
import { percentText } from '../../plan/impairment.ts';
import { bitrateSchema, durationSchema, nameSchema, percentageSchema, sizeSchema } from '../../plan/option-schemas.ts';
import { formatBytes } from '../../stats/units.ts';
import type { HostFaultType } from '../fault.ts';
import type { CutPoint } from '../scout/proxy/effects.ts';
import { proxyChange } from '../scout/proxy/fault-files.ts';

const CONNECTION_EFFECTS = ['delay', 'bandwidth', 'slice', 'closeDelay', 'hang', 'refuse', 'resetAfter', 'closeAfter'] as const;

const positiveDuration = durationSchema.refine((ms) => ms > 0, 'must be more than 0');
const positiveSize = sizeSchema.refine((bytes) => bytes > 0, 'must be at least 1B');

const cutPointSchema = z.string().transform((input, { issues }): CutPoint => {
  const [ms, bytes] = [parseDuration(input), positiveSize.safeParse(input).data];
  if (ms !== null) return { ms };
  if (bytes !== undefined) return { bytes };
  issues.push({ code: 'custom', input, message: 'expected a duration such as 0s or 2s, or a size such as 10kB' });
  return z.NEVER;
});

const options = z
  .strictObject({
    name: nameSchema.describe('The name of the proxy in scout.yaml or --proxy.'),
    delay: positiveDuration.optional().describe('Delays the data.'),
    jitter: durationSchema
      .optional()
      .describe('Varies the delay uniformly by up to this amount in either direction. The order of the data is kept.'),
    bandwidth: bitrateSchema.optional().describe('Limits the rate of each connection.'),
    slice: positiveSize.optional().describe('Sends the data in pieces of at most this size, about 1 ms apart.'),
    closeDelay: positiveDuration.optional().describe('Delays the end of each connection.'),
    hang: z
      .literal(true)
      .optional()
      .describe(
        'Holds the data, and delivers it when the fault is healed. With `direction: ' +
          'downstream`, the dependency still executes each request.',
      ),
    refuse: z
      .literal(true)
      .optional()
      .describe('Resets new connections without contacting the dependency, so clients see ECONNRESET. Open connections keep working.'),
    resetAfter: cutPointSchema
      .optional()
      .describe('Resets each connection after this time or amount of data, counted from when the fault reached it.'),
    closeAfter: cutPointSchema.optional().describe('Closes each connection after this time or amount of data.'),
    status: z
      .int()
      .min(400)
      .max(599)
      .optional()
      .describe(
        'Responds to HTTP/1.x requests with this status instead of forwarding them. TLS, HTTP/2 and ' +
          'upgraded connections pass unchanged. It cannot be combined with other effects.',
      ),
    direction: z
      .enum(['downstream', 'upstream', 'both'])
      .default('downstream')
      .describe(
        'The data that is affected and counted. `downstream` is the data to the client. With `both`, a round trip has twice the delay.',
      ),
    percentage: percentageSchema
      .refine((percentage) => percentage > 0, 'must be more than 0%')
      .prefault('100%')
      .describe('Percentage of the connections that are affected, rounded up. With `status`, it is the probability for each request.'),
  })
  .superRefine((input, context) => {
    const problem = (key: string, message: string): void => context.addIssue({ code: 'custom', path: [key], message });
    const effect = CONNECTION_EFFECTS.find((key) => input[key] !== undefined);
    if ((input.jitter ?? 0) > (input.delay ?? 0)) problem('jitter', 'must not exceed `delay`, because a delay cannot be negative');
    else if (effect === undefined && input.status === undefined)
      context.addIssue(`has no effect: add one of ${CONNECTION_EFFECTS.join(', ')} or status`);
    if (effect !== undefined && input.status !== undefined)
      problem('status', `applies to requests, and ${effect} to connections: use two faults with the same start`);
    if (input.resetAfter !== undefined && input.closeAfter !== undefined)
      problem('closeAfter', 'contradicts resetAfter: remove one of them');
  });
type Options = z.output<typeof options>;

const cutText = (verb: string, point: CutPoint | undefined): string | undefined =>
  point &&
  `${verb} ${'bytes' in point ? `after ${formatBytes(point.bytes)}` : point.ms > 0 ? `after ${formatDuration(point.ms)}` : 'at once'}`;

function effectsText(fault: Options): string {
  const { delay, jitter, bandwidth, slice, closeDelay, hang, refuse, status, direction, percentage } = fault;
  if (status !== undefined) return `status ${status} for ${percentText(percentage)} of requests`;
  const shaping = [
    delay && `${formatDuration(delay)} delay`,
    jitter && `${formatDuration(jitter)} jitter`,
    bandwidth && `${Math.round(bandwidth) / 1e6} Mbit/s`,
    slice && `slices of ${formatBytes(slice)}`,
    closeDelay && `closes ${formatDuration(closeDelay)} late`,
    hang && 'hangs',
  ].filter(Boolean);
  const phrases = [
    shaping.length > 0 && `${shaping.join(', ')} ${direction === 'both' ? 'each way' : direction}`,
    cutText('resets', fault.resetAfter),
    cutText('closes', fault.closeAfter),
    refuse && 'refuses new connections',
  ];
  return `${phrases.filter(Boolean).join(', ')}${percentage < 1 ? ` (${percentText(percentage)} of connections)` : ''}`;
}

export const faultType: HostFaultType<Options> = {
  type: 'proxy',
  actor: 'scout',
  summary: 'slows, hangs, resets or refuses the connections through a proxy, or returns an HTTP status',
  details:
    'It needs no privileges, and applies to open and new connections. The delays of ' +
    'overlapping faults add up, and their lowest limit applies.',
  options,
  example: { name: 'redis', delay: '100ms' },
  hitUnit: 'connections',
  hitUnitOf: ({ status }) => (status === undefined ? 'connections' : 'requests'),
  describe: (fault) => `proxy ${fault.name}: ${effectsText(fault)}`,
  scope: ({ name }) => ({ proxies: [name] }),
  async changes({ name, percentage, ...effects }, { file, journalFolder, tag, seed }) {
    const definition = file.proxies[name];
    assert(definition !== undefined && journalFolder !== undefined, 'a scout has checked the proxy against scout.yaml');
    return ok([proxyChange(name, definition, { ...effects, share: percentage }, { journalFolder, tag, seed })]);
  },
};
