// Network faults that drop all or a fraction of packets, either silently or with a rejection. A datagram that a
// firewall drops on output makes the sender's call fail with EPERM, which no real outage does and which crashes some
// servers. It is therefore only marked on output and dropped at the interface (the egress hook, Linux 5.16), where the
// drop looks like a full queue.

import { ok, type Result } from '../../base/errors.ts';
import type { Change, Host, HostContext } from '../../faults/fault.ts';
import { type Matches, namesSet, ownPortMatches, pathMatches, serviceMatches } from './matches.ts';
import type { Mode, Traffic } from './options.ts';
import { type Site, siteOf } from './site.ts';
import { block, handleOf, lacksNft, type Table, tableChange, tryChain } from './table.ts';

type Changes = Promise<Result<readonly Change[]>>;
type Fate = Pick<Table, 'fate' | 'more'>;

const DRAWS = 1_000_000;
const RESET = 'meta l4proto tcp reject with tcp reset';
const REFUSAL: Fate = { fate: [RESET, 'reject'] };

const luckyRule = (share: number): string => `numgen random mod ${DRAWS} >= ${Math.round(share * DRAWS)} accept`;
const egressOf = (name: string): string => `type filter hook egress device "${name}" priority 0;`;

async function silence({ interfaces }: Site, { host, tag }: HostContext): Promise<Fate> {
  if ((await tryChain(host, 'netdev', egressOf('lo'))).code !== 0) return { fate: ['drop'] };
  const mark = `${handleOf(tag)}:dead`;
  const exits = [...new Set(['lo', ...interfaces])];
  return {
    fate: [`meta iif 0 meta l4proto udp meta priority set ${mark} accept`, 'drop'],
    more: {
      inet: block('chain other_exits', [
        'type filter hook postrouting priority 0;',
        `meta priority ${mark} oifname != ${namesSet(exits)} drop`,
      ]),
      netdev: exits.flatMap((name, index) => block(`chain exit_${index}`, [egressOf(name), `meta priority ${mark} drop`])),
    },
  };
}

async function take(traffic: Traffic, matchesOf: (site: Site) => Result<Matches>, mode: Mode, context: HostContext, share = 1): Changes {
  const site = await siteOf(traffic, context);
  if (!site.ok) return site;
  const matches = matchesOf(site.value);
  if (!matches.ok) return matches;
  const taken = mode === 'silent' ? await silence(site.value, context) : REFUSAL;
  const fate = share < 1 ? [luckyRule(share), ...taken.fate] : taken.fate;
  return ok([tableChange({ ...taken, traffic, site: site.value, matches: matches.value, fate }, context)]);
}

/** `fraction` is the drop probability of each packet in each direction. */
export const dropOnPath = (traffic: Traffic, context: HostContext, share = 1): Changes =>
  take(traffic, (site) => pathMatches(traffic, site), 'silent', context, share);

export const cutService = (traffic: Traffic, mode: Mode, context: HostContext): Changes =>
  take(traffic, (site) => serviceMatches(traffic, mode, site), mode, context);

export const closeOwnPorts = (traffic: Traffic, mode: Mode, context: HostContext): Changes =>
  take(traffic, (site) => ownPortMatches(traffic, mode, site), mode, context);

export const lacksForDrops = (host: Host, share = 1): Promise<string | null> => lacksNft(host, share < 1 ? luckyRule(share) : 'drop');

export const lacksForMode = (host: Host, { mode }: { readonly mode: Mode }): Promise<string | null> =>
  lacksNft(host, mode === 'silent' ? 'drop' : RESET);
