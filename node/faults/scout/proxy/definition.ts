// The definition of a fault proxy: where it listens and where it forwards to. It comes from `scout.yaml` or from the flag
// `--proxy`, and never from a scenario, so the swarm cannot make a scout connect to an address.

import * as z from 'zod';
import { addressText, parseListenAddress } from '../../../base/host-port.ts';

const addressSchema = (needsHost: boolean, message: string) =>
  z.union([z.string(), z.number()]).transform((input, { issues }) => {
    const address = needsHost && !String(input).includes(':') ? null : parseListenAddress(String(input));
    if (address !== null && address.port > 0) return address;
    issues.push({ code: 'custom', input, message });
    return z.NEVER;
  });

const isLocal = (host: string): boolean => ['localhost', '127.0.0.1', '::1', '0.0.0.0', '::'].includes(host);

export const proxySchema = z
  .strictObject({
    listen: addressSchema(false, 'expected a port, or an address and a port such as 0.0.0.0:16379').describe(
      '`[ADDRESS:]PORT` to listen on. The default address is 127.0.0.1. With another one, any ' +
        'client that can reach the port can reach the dependency as this host.',
    ),
    upstream: addressSchema(true, 'expected a host and a port, such as db.internal:6379').describe('`HOST:PORT` of the dependency.'),
  })
  .refine(
    ({ listen, upstream }) =>
      listen.port !== upstream.port || !(listen.host === upstream.host || (isLocal(listen.host) && isLocal(upstream.host))),
    'the proxy would forward to itself: listen on another port',
  );

export type ProxyDefinition = z.output<typeof proxySchema>;

export const proxyText = (name: string, { listen, upstream }: ProxyDefinition): string =>
  `${name} (${addressText(listen)} to ${addressText(upstream)})`;
