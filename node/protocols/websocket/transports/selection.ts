// Lists the transports of the protocols that also run over plain HTTP, and assigns them to users.

import { hashInts } from '../../../base/rng.ts';

export const TRANSPORT_NAMES = ['websocket', 'xhr-streaming', 'xhr-polling', 'polling'] as const;
export type TransportName = (typeof TRANSPORT_NAMES)[number];

interface ProtocolTransports {
  /** In the order in which the protocol's own client tries them. */
  readonly names: readonly TransportName[];
  /** Used without the option `transports`. Undefined means a plain WebSocket. */
  readonly defaults: readonly TransportName[] | undefined;
  /** Whether a user who is assigned to a transport by weight may go on to the later ones. */
  readonly fallsBack: boolean;
}

const SOCKJS_TRANSPORTS = ['websocket', 'xhr-streaming', 'xhr-polling'] as const;

const PROTOCOL_TRANSPORTS = {
  sockjs: { names: SOCKJS_TRANSPORTS, defaults: SOCKJS_TRANSPORTS, fallsBack: true },
  'socket.io': { names: ['polling', 'websocket'], defaults: undefined, fallsBack: false },
} satisfies Record<string, ProtocolTransports>;

export type TransportProtocol = keyof typeof PROTOCOL_TRANSPORTS;

export interface TransportOptions {
  readonly protocol?: string | undefined;
  readonly transports?: readonly TransportName[] | Readonly<Partial<Record<TransportName, number>>> | undefined;
}

export interface TransportSelection {
  readonly protocol: TransportProtocol;
  /** The transports of consecutive users, each in the order in which they are tried. */
  readonly cycle: readonly (readonly TransportName[])[];
}

const hasTransports = (protocol = ''): protocol is TransportProtocol => Object.hasOwn(PROTOCOL_TRANSPORTS, protocol);
const isList = (transports: TransportOptions['transports']): transports is readonly TransportName[] => Array.isArray(transports);

/** Returns what is wrong with the option `transports`, or null. */
export function transportsProblem({ protocol, transports }: TransportOptions): string | null {
  if (transports === undefined) return null;
  if (!hasTransports(protocol)) return `transports needs the protocol ${Object.keys(PROTOCOL_TRANSPORTS).join(' or ')}`;
  const known: readonly string[] = PROTOCOL_TRANSPORTS[protocol].names;
  const unknown = (isList(transports) ? transports : Object.keys(transports)).find((name) => !known.includes(name));
  if (unknown !== undefined) return `${protocol} has no transport ${unknown}; use ${known.join(', ')}`;
  return Object.values(transports).some(Boolean) ? null : 'transports needs at least one transport with a weight above 0';
}

/** Returns null if the options describe a plain WebSocket, or are invalid. */
export function selectTransports(options: TransportOptions): TransportSelection | null {
  const { protocol } = options;
  if (!hasTransports(protocol) || transportsProblem(options) !== null) return null;
  const { names, defaults, fallsBack }: ProtocolTransports = PROTOCOL_TRANSPORTS[protocol];
  const { transports = defaults } = options;
  if (transports === undefined) return null;
  if (isList(transports)) return { protocol, cycle: [transports] };
  const named = names.filter((name) => transports[name] !== undefined);
  const divisor = Object.values(transports).reduce(greatestCommonDivisor);
  // Each transport's turns are spaced evenly, so that a part of the cycle has about the same shares as the whole.
  const turns = named.flatMap((name, index) => {
    const count = (transports[name] ?? 0) / divisor;
    const tried = fallsBack ? named.slice(index) : [name];
    return Array.from({ length: count }, (_, turn) => ({ position: (turn + 0.5) / count, tried }));
  });
  return { protocol, cycle: turns.sort((one, other) => one.position - other.position).map(({ tried }) => tried) };
}

const greatestCommonDivisor = (one: number, other: number): number => (other === 0 ? one : greatestCommonDivisor(other, one % other));

/** Users are dealt to nodes in turn, so each cycle starts at another place. Otherwise, one node could get all users of a transport. */
export function transportsOf({ cycle }: TransportSelection, endpointIndex: number): readonly TransportName[] {
  const round = Math.floor(endpointIndex / cycle.length);
  const offset = round === 0 ? 0 : hashInts(round) >>> 0;
  return cycle[(endpointIndex + offset) % cycle.length] as readonly TransportName[];
}

/** Returns the fraction of the users that start on an HTTP transport. */
export function httpShareOf(options: TransportOptions): number {
  const cycle = selectTransports(options)?.cycle;
  return cycle === undefined ? 0 : cycle.filter(([first]) => first !== 'websocket').length / cycle.length;
}
