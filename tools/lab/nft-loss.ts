// Packet loss in the kernel: a dedicated nftables table drops a fraction of the datagrams to or from loopback ports.
// Nothing else on the machine is changed, and the table is deleted when the test ends.

import { execFileSync } from 'node:child_process';

/**
 * Drops `percent` of the datagrams to or from the loopback UDP `ports` (4000, or '4000-4010'). Datagrams dropped with
 * 'from' are also missing from captures. `match` is a further nftables expression that they must satisfy.
 * Returns a handle to stop the loss. Throws without root.
 */
export function dropDatagrams(
  ports: number | string,
  percent: number,
  end: 'to' | 'from' = 'to',
  match = '',
): { dropped: () => number; stop: () => void } {
  const table = `quilt_test_${process.pid}_${String(ports).replace('-', '_')}_${end}`;
  const nft = (...args: string[]): string => execFileSync('nft', args, { encoding: 'utf8' });
  nft('add', 'table', 'ip', table);
  nft('add', 'chain', 'ip', table, 'loss', `{ type filter hook ${end === 'to' ? 'input' : 'output'} priority 0 ; }`);
  const chance = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
  const rule = `${end === 'to' ? 'iif lo udp dport' : 'oif lo udp sport'} ${ports} ${match} ${chance} counter drop`;
  nft('add', 'rule', 'ip', table, 'loss', ...rule.split(/ +/));
  return {
    dropped: () => Number(/packets (\d+)/.exec(nft('list', 'table', 'ip', table))?.[1]),
    stop: () => void nft('delete', 'table', 'ip', table),
  };
}
