// The option `ice.transport`, which restricts a group's participants to one transport each, as firewalls do. The
// transport depends only on the endpoint's index, so it is the same for any number of nodes and in every run.

import * as z from 'zod';
import { mix32 } from '../../base/rng.ts';
import { percentText } from '../../plan/impairment.ts';
import { percentageSchema } from '../../plan/option-schemas.ts';
import { ICE_TRANSPORTS, type IceTransport } from '../../protocols/webrtc/link/candidate.ts';

/** Percentages have up to two decimals. */
const PARTS = 10_000;

const PATHS: Readonly<Record<IceTransport, string>> = {
  udp: 'directly over UDP',
  tcp: 'directly over TCP, to a passive candidate of the server (RFC 6544)',
  'turn-udp': 'through a server with a `turn:` URL',
  'turn-tcp': 'through a server with a `turn:...?transport=tcp` URL',
  'turn-tls': 'through a server with a `turns:` URL',
};

const shareSchemaOf = (transport: IceTransport) =>
  percentageSchema.optional().describe(`Percentage of the participants that connect ${PATHS[transport]}.`);

const sharesSchema = z
  .strictObject(Object.fromEntries(ICE_TRANSPORTS.map((transport) => [transport, shareSchemaOf(transport)])))
  .superRefine((shares, context) => {
    if (context.issues.length > 0) return;
    const total = Object.values(shares).reduce((sum: number, share = 0) => sum + Math.round(share * PARTS), 0);
    if (total !== PARTS) context.addIssue(`the percentages add up to ${percentText(total / PARTS)}: make them add up to 100%`);
  });

export const transportSchema = z.union([z.enum(ICE_TRANSPORTS), sharesSchema]);

type TransportOption = z.output<typeof transportSchema> | undefined;

/** Returns the transports in use with their fractions of the group, or nothing if the participants are not restricted. */
export function transportSharesOf(option: TransportOption): { transport: IceTransport; share: number }[] {
  const shares = typeof option === 'string' ? { [option]: 1 } : (option ?? {});
  return ICE_TRANSPORTS.map((transport) => ({ transport, share: shares[transport] ?? 0 })).filter(({ share }) => share > 0);
}

/** Returns the values that the tag of the transport can have. Unrestricted connections over UDP have no tag. */
export const transportTagValues = (option: TransportOption): readonly IceTransport[] =>
  option === undefined ? ICE_TRANSPORTS.filter((each) => each !== 'udp') : transportSharesOf(option).map(({ transport }) => transport);

const greatestCommonDivisor = (one: number, other: number): number => (other === 0 ? one : greatestCommonDivisor(other, one % other));

/**
 * Each block of endpoints, the smallest in which the percentages are whole numbers, has exactly those percentages,
 * evenly spread. Blocks are rotated differently, so that a transport does not always fall on the same meetings.
 */
export function transportAssigner(option: TransportOption): (endpointIndex: number) => IceTransport | undefined {
  const parts = transportSharesOf(option).map(({ transport, share }) => ({ transport, weight: Math.round(share * PARTS), credit: 0 }));
  if (parts.length === 0) return () => undefined;
  const length = PARTS / parts.reduce((divisor, { weight }) => greatestCommonDivisor(divisor, weight), PARTS);
  const block = Array.from({ length }, () => {
    for (const part of parts) part.credit += part.weight;
    const next = parts.reduce((best, part) => (part.credit > best.credit ? part : best));
    next.credit -= PARTS;
    return next.transport;
  });
  return (endpointIndex) => block[(endpointIndex + mix32(Math.floor(endpointIndex / length))) % length];
}
