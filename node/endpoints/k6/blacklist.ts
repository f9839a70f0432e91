// Turns the targets into k6's `blacklistIPs`, which is the only restriction that k6 applies before it connects. It can express
// "only these hosts" if their addresses are fixed. The addresses of a host name may change during the run.

import { isIPv4, isIPv6 } from 'node:net';
import { hostOf, targetPatternOf } from '../../base/host-port.ts';

function bitsOf(address: string): string {
  const binary = (parts: readonly string[], radix: number, width: number): string =>
    parts.map((part) => Number.parseInt(part, radix).toString(2).padStart(width, '0')).join('');
  if (isIPv4(address)) return binary(address.split('.'), 10, 8);
  const [head = '', tail = ''] = address.split('::').map((half) => (half === '' ? '' : binary(half.split(':'), 16, 16)));
  return head.padEnd(128 - tail.length, '0') + tail;
}

function cidrOf(prefix: string, length: number): string {
  const [width, radix, separator] = length === 32 ? [8, 10, '.'] : [16, 16, ':'];
  const parts = prefix.padEnd(length, '0').match(new RegExp(`.{${width}}`, 'g')) ?? [];
  return `${parts.map((part) => Number.parseInt(part, 2).toString(radix)).join(separator)}/${prefix.length}`;
}

/** Returns the ranges below `prefix` that contain none of the addresses. */
function complement(addresses: readonly string[], length: number, prefix = ''): string[] {
  if (!addresses.some((address) => address.startsWith(prefix))) return [cidrOf(prefix, length)];
  return prefix.length === length ? [] : ['0', '1'].flatMap((bit) => complement(addresses, length, prefix + bit));
}

/** Returns every IP range but the targets, or nothing if one of them has a host name. */
export function rangesOutside(targets: readonly string[]): string[] {
  const hosts = targets.map((target) => hostOf(targetPatternOf(target) ?? ''));
  const addresses = hosts.flatMap((host) => (host === 'localhost' ? ['127.0.0.1', '::1'] : [host]));
  const [v4, v6] = [addresses.filter((host) => isIPv4(host)), addresses.filter((host) => isIPv6(host) && !host.includes('.'))];
  if (v4.length + v6.length < addresses.length) return [];
  return [...complement(v4.map(bitsOf), 32), ...complement(v6.map(bitsOf), 128)];
}
