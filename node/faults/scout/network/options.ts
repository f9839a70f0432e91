// The options with which all network faults select traffic: peers, ports, protocol and interfaces. This file also
// formats them for the fault schedule and derives the scope that scout.yaml must allow. The schemas protect nft and tc
// against injection: they accept only numbers, addresses, and names without special characters.

import { isIP } from 'node:net';
import * as z from 'zod';
import type { Labels } from '../../../plan/fault-types.ts';
import { nameSchema } from '../../../plan/option-schemas.ts';
import type { FaultScope } from '../../fault.ts';

/** Maximum entries per list. Each host name needs a lookup, so more would delay the fault. */
const LISTED_MAX = 64;
/** The last label must begin with a letter, so that a mistyped IP address is not taken for a name. */
const HOST_NAME = /^(?=.{1,253}$)(\w[\w-]*\.)*[a-z][\w-]*\.?$/i;
export const INTERFACE_NAME = /^\w[\w.-]{0,14}$/;

/** Returns 4 or 6 for an address or network, and 0 for any other text. */
export function familyOf(text: string): number {
  const [, address = '', bits = '0'] = /^([\da-f:.]+)(?:\/(0|[1-9]\d*))?$/i.exec(text) ?? [];
  const family = isIP(address);
  return Number(bits) <= (family === 4 ? 32 : 128) ? family : 0;
}

const listOf = <Item>(item: z.ZodType<Item>) => z.union([item.transform((one) => [one]), z.array(item).min(1).max(LISTED_MAX)]);

export const labelsSchema = z
  .record(z.string(), z.union([z.string(), z.number().transform(String)]))
  .refine((labels) => Object.keys(labels).length > 0, 'expected a label, such as { zone: b }');

const peerAddressSchema = z
  .string()
  .refine((text) => familyOf(text) !== 0 || HOST_NAME.test(text), 'expected an address, a network such as 10.1.0.0/16, or a host name');

export type PeerSelection = readonly (string | Labels)[] | 'all';

export const peersSchema = listOf<string | Labels>(z.union([peerAddressSchema, labelsSchema]))
  .transform((peers): PeerSelection => (peers.includes('all') ? 'all' : peers))
  .describe(
    'The other side: `all`, an address, a network, a host name, labels of scouts and load nodes, or ' +
      'a list of these. The affected host resolves names just before the fault.',
  );

const PORT_MAX = 65_535;

function parsePorts(input: number | string): number[] {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(String(input)) ?? [];
  const [first, last] = [Number(from), Number(to)];
  return first >= 1 && last <= PORT_MAX ? Array.from({ length: last - first + 1 }, (_, index) => first + index) : [];
}

export const portSchema = z
  .union([z.number(), z.string()])
  .refine((input) => parsePorts(input).length > 0, `expected a port from 1 to ${PORT_MAX}, or a range such as 10000-20000`);

/** Parses to a list of unique ports in ascending order. */
export const portsSchema = listOf(portSchema)
  .transform((input) => [...new Set(input.flatMap(parsePorts))].sort((one, other) => one - other))
  .describe('A port, a range such as `10000-20000`, or a list of these.');

export const protocolSchema = z.enum(['tcp', 'udp']);

export const modeSchema = z
  .enum(['silent', 'refusing'])
  .describe('`silent` drops packets. `refusing` rejects them with a TCP reset or, for UDP, an error, and needs Linux 5.11.');
export type DropMode = z.output<typeof modeSchema>;

export const directionSchema = z
  .enum(['both', 'in', 'out'])
  .default('both')
  .meta({ description: 'Direction of the traffic, as seen from this host.' });

export const withinSchema = nameSchema
  .optional()
  .meta({ description: 'A container or pod in scout.yaml. The fault applies in its network instead of that of the host.' });

/** Options that restrict a network fault to part of the traffic. */
export const trafficFilterFields = {
  ports: portsSchema
    .optional()
    .describe(
      'Affects only traffic with one of these source or destination ports, such as `5060` ' +
        'or `10000-20000`. Without it, scout.yaml must allow all ports.',
    ),
  protocol: protocolSchema.optional().describe('Affects only this transport protocol.'),
  interfaces: listOf(z.string().regex(INTERFACE_NAME, 'expected the name of an interface, such as eth0'))
    .optional()
    .describe(
      'Network interfaces to affect. Use `lo` for traffic within the host. The default is ' +
        'every interface that has an address, except container bridges.',
    ),
  ssh: z.enum(['open', 'cut']).optional().meta({ description: 'TCP port 22 stays open unless this is set to cut or 22 is the only port.' }),
  within: withinSchema,
};

/** A traffic selection. An omitted field does not restrict it. */
export interface TrafficSelection extends z.output<z.ZodObject<typeof trafficFilterFields>> {
  readonly peers?: PeerSelection | undefined;
  readonly direction?: z.output<typeof directionSchema>;
}

export const trafficScopeOf = ({ peers = 'all', ports, within }: TrafficSelection): FaultScope => ({
  peers,
  ports: ports ?? 'all',
  ...(within === undefined ? {} : { processes: [within], within }),
});

export const withinText = ({ within }: TrafficSelection): string => (within === undefined ? '' : ` within ${within}`);

/** Formats ports as '80, 8000-8010', for messages and for nft. */
export function portsText(ascending: readonly number[]): string {
  const rangeStarts = ascending.filter((port, index) => ascending[index - 1] !== port - 1);
  const rangeEnds = ascending.filter((port, index) => ascending[index + 1] !== port + 1);
  return rangeStarts.map((first, index) => (first === rangeEnds[index] ? first : `${first}-${rangeEnds[index]}`)).join(', ');
}

export const peerLabelsText = (labels: Labels): string => Object.entries(labels).flat().join(' ');

export const peersText = (peers: PeerSelection): string =>
  peers === 'all' ? 'everybody' : peers.map((peer) => (typeof peer === 'string' ? peer : peerLabelsText(peer))).join(', ');

/** Returns text such as 'TCP 2181', 'port 53' or 'UDP', or ''. */
export function serviceText({ ports, protocol }: TrafficSelection): string {
  if (ports === undefined) return protocol?.toUpperCase() ?? '';
  return `${protocol?.toUpperCase() ?? (ports.length === 1 ? 'port' : 'ports')} ${portsText(ports)}`;
}

/** Returns text such as 'to and from zone b (UDP, eth1)'. */
export function trafficText(traffic: TrafficSelection): string {
  const { peers = 'all', direction = 'both', interfaces = [], ssh } = traffic;
  const preposition = { both: 'to and from', in: 'from', out: 'to' }[direction];
  const details = [serviceText(traffic), ...interfaces, ssh === 'cut' ? 'including ssh' : ''].filter((text) => text !== '');
  return `${preposition} ${peersText(peers)}${details.length > 0 ? ` (${details.join(', ')})` : ''}${withinText(traffic)}`;
}

export const modeText = (mode: DropMode): string => (mode === 'silent' ? 'does not respond' : 'refuses');
