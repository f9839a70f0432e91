// Route sets (RFC 3261, 12.1, 12.2.1.1 and 16.4): derives a dialog's route set from Record-Route, and a request's
// Request-URI and Route headers for a loose (RFC 3261) or strict (RFC 2543) next hop.

import { parseAddress } from './address.ts';
import { headerValues } from './headers.ts';
import type { SipMessage } from './message.ts';
import { formatUri, parseUri, type SipUri } from './uri.ts';

/**
 * Returns the route set from the message that creates a dialog. A server uses Record-Route in order, and a client in
 * reverse (12.1.1, 12.1.2).
 */
export function routeSetOf(message: SipMessage, side: 'client' | 'server'): readonly string[] {
  const values = headerValues(message, 'record-route');
  return side === 'client' ? values.reverse() : values;
}

/** Returns the sip or sips URI in a Route or Contact value, or null. */
export function extractSipUri(value: string): SipUri | null {
  const address = parseAddress(value);
  const uri = address === null ? null : parseUri(address.uri);
  return uri?.kind === 'sip' ? uri : null;
}

export interface RoutedTarget {
  readonly requestUri: string;
  /** Route values, topmost first. */
  readonly routes: readonly string[];
  /** URI to which the request is sent. */
  readonly nextHop: string;
}

/**
 * Routes a request for the URI `target` through a route set (12.2.1.1). A first route with `lr` stays a route. One
 * without becomes the Request-URI, and the target is appended to the routes.
 */
export function routedTarget(target: string, routeSet: readonly string[]): RoutedTarget {
  const first = routeSet[0] === undefined ? null : extractSipUri(routeSet[0]);
  if (first === null) return { requestUri: target, routes: routeSet, nextHop: target };
  const hop = formatUri(first);
  if (first.parameters.has('lr')) return { requestUri: target, routes: routeSet, nextHop: hop };
  // A Request-URI may contain neither headers nor `method` (19.1.1, Table 1).
  const parameters = new Map(first.parameters);
  parameters.delete('method');
  return { requestUri: formatUri({ ...first, parameters, headers: [] }), routes: [...routeSet.slice(1), `<${target}>`], nextHop: hop };
}
