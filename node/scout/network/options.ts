// How network faults say which traffic they mean: peers, ports, protocol, interfaces. The same words in every type, their
// sentence for a timetable, and what scout.yaml is asked about them. These shapes are also the guard of nft and tc: what
// passes is a number, an address, or a name without a character that means anything to them.

import { isIP } from 'node:net';
import { z } from 'zod';
import type { Reach } from '../../faults/fault.ts';
import type { Labels } from '../../plan/fault-types.ts';

/** Of each list. A host name costs a look-up, so more would make a fault late. */
const LISTED_MAX = 64;
/** The last part begins with a letter, so that a mistyped address is no name. */
const HOST_NAME = /^(?=.{1,253}$)(\w[\w-]*\.)*[a-z][\w-]*\.?$/i;
export const INTERFACE_NAME = /^\w[\w.-]{0,14}$/;

/** 4 or 6 for an address or a network, and 0 for any other text. */
export function familyOf(text: string): number {
  const [, address = '', bits = '0'] = /^([\da-f:.]+)(?:\/(0|[1-9]\d*))?$/i.exec(text) ?? [];
  const family = isIP(address);
  return Number(bits) <= (family === 4 ? 32 : 128) ? family : 0;
}

const listOf = <Item>(item: z.ZodType<Item>) => z.union([item.transform((one) => [one]), z.array(item).min(1).max(LISTED_MAX)]);

/** An object, or the value of its main key alone. */
export const withShortForm = <Options>(key: string, short: z.ZodType, whole: z.ZodType<Options>): z.ZodType<Options> =>
  z.union([short.transform((value): unknown => ({ [key]: value })).pipe(whole), whole]);

/** A short form with a unit. A bare number passes here, to be told which unit it lacks. */
export const amountShape = z.union([z.string(), z.number()]).transform(String);

export const labelsShape = z
  .record(z.string(), z.union([z.string(), z.number().transform(String)]))
  .refine((labels) => Object.keys(labels).length > 0, 'expected a label, such as { zone: b }');

const placeShape = z
  .string()
  .refine((text) => familyOf(text) !== 0 || HOST_NAME.test(text), 'expected an address, a network such as 10.1.0.0/16, or a host name');

export type Peers = readonly (string | Labels)[] | 'all';

export const peersShape = listOf<string | Labels>(z.union([placeShape, labelsShape]))
  .transform((peers): Peers => (peers.includes('all') ? 'all' : peers))
  .meta({ description: 'Addresses, networks, host names, nodes by their labels, or all.' });

const PORT_MAX = 65_535;

function portsIn(written: number | string): number[] {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(String(written)) ?? [];
  const [first, last] = [Number(from), Number(to)];
  return first >= 1 && last <= PORT_MAX ? Array.from({ length: last - first + 1 }, (_, index) => first + index) : [];
}

export const portShape = z
  .union([z.number(), z.string()])
  .refine((written) => portsIn(written).length > 0, `expected a port from 1 to ${PORT_MAX}, or a range such as 10000-20000`);

/** Output: each port once, ascending. */
export const portsShape = listOf(portShape)
  .transform((written) => [...new Set(written.flatMap(portsIn))].sort((one, other) => one - other))
  .meta({ description: 'Ports and ranges: 5060, 10000-20000.' });

export const protocolShape = z.enum(['tcp', 'udp']);

export const modeShape = z.enum(['silent', 'refusing']).meta({ description: 'Packets vanish, or their sender is told at once.' });
export type Mode = z.output<typeof modeShape>;

export const directionShape = z.enum(['both', 'in', 'out']).default('both').meta({ description: 'As this host sees it.' });

/** What narrows a fault of the path down. */
export const narrowingKeys = {
  ports: portsShape.optional(),
  protocol: protocolShape.optional(),
  interfaces: listOf(z.string().regex(INTERFACE_NAME, 'expected the name of an interface, such as eth0')).optional(),
  ssh: z.enum(['open', 'cut']).optional().meta({ description: 'TCP 22 stays open unless it is cut here, or is the only port.' }),
};

/** What is absent does not narrow it. */
export interface Traffic extends z.output<z.ZodObject<typeof narrowingKeys>> {
  readonly peers?: Peers | undefined;
  readonly direction?: z.output<typeof directionShape>;
}

export const reachOf = ({ peers = 'all', ports }: Traffic): Reach => ({ peers, ports: ports ?? 'all' });

/** '80, 8000-8010', for people and for nft. */
export function portsText(ascending: readonly number[]): string {
  const firsts = ascending.filter((port, index) => ascending[index - 1] !== port - 1);
  const lasts = ascending.filter((port, index) => ascending[index + 1] !== port + 1);
  return firsts.map((first, index) => (first === lasts[index] ? first : `${first}-${lasts[index]}`)).join(', ');
}

export const labelsText = (labels: Labels): string => Object.entries(labels).flat().join(' ');

export const peersText = (peers: Peers): string =>
  peers === 'all' ? 'everybody' : peers.map((peer) => (typeof peer === 'string' ? peer : labelsText(peer))).join(', ');

/** 'TCP 2181', 'port 53', 'UDP', or nothing. */
export function serviceText({ ports, protocol }: Traffic): string {
  if (ports === undefined) return protocol?.toUpperCase() ?? '';
  return `${protocol?.toUpperCase() ?? (ports.length === 1 ? 'port' : 'ports')} ${portsText(ports)}`;
}

/** 'to and from zone b (UDP, eth1)' */
export function trafficText(traffic: Traffic): string {
  const { peers = 'all', direction = 'both', interfaces = [], ssh } = traffic;
  const way = { both: 'to and from', in: 'from', out: 'to' }[direction];
  const details = [serviceText(traffic), ...interfaces, ssh === 'cut' ? 'ssh too' : ''].filter((text) => text !== '');
  return `${way} ${peersText(peers)}${details.length > 0 ? ` (${details.join(', ')})` : ''}`;
}

export const modeText = (mode: Mode): string => (mode === 'silent' ? 'does not answer' : 'refuses');
