// Network faults that drop all or a fraction of packets, either silently or with a rejection. A datagram that a
// firewall drops on output makes the sender's call fail with EPERM, which no real outage does and which crashes some
// servers. It is therefore only marked on output and dropped at the interface (the egress hook, Linux 5.16), where the
// drop looks like a full queue.

import { ok, type Result } from '../../../base/errors.ts';
import type { HostChange, HostFaultContext, HostProbe } from '../../fault.ts';
import { type NftMatches, namesSet, ownPortMatches, pathMatches, serviceMatches } from './matches.ts';
import { handleOf, missingForNft, type NftTable, nftBlock, tableChange, tryChain } from './nft-table.ts';
import type { DropMode, TrafficSelection } from './options.ts';
import { type ResolvedTraffic, resolveTraffic } from './resolve-traffic.ts';

type Changes = Promise<Result<readonly HostChange[]>>;
type DropRules = Pick<NftTable, 'rules' | 'extraChains'>;

const DRAWS = 1_000_000;
const RESET = 'meta l4proto tcp reject with tcp reset';
const REJECT_RULES: DropRules = { rules: [RESET, 'reject'] };

const randomAcceptRule = (fraction: number): string => `numgen random mod ${DRAWS} >= ${Math.round(fraction * DRAWS)} accept`;
const egressOf = (name: string): string => `type filter hook egress device "${name}" priority 0;`;

async function silentDropRules({ interfaces }: ResolvedTraffic, { host, tag }: HostFaultContext): Promise<DropRules> {
  if ((await tryChain(host, 'netdev', egressOf('lo'))).code !== 0) return { rules: ['drop'] };
  const mark = `${handleOf(tag)}:dead`;
  const exits = [...new Set(['lo', ...interfaces])];
  return {
    rules: [`meta iif 0 meta l4proto udp meta priority set ${mark} accept`, 'drop'],
    extraChains: {
      inet: nftBlock('chain other_exits', [
        'type filter hook postrouting priority 0;',
        `meta priority ${mark} oifname != ${namesSet(exits)} drop`,
      ]),
      netdev: exits.flatMap((name, index) => nftBlock(`chain exit_${index}`, [egressOf(name), `meta priority ${mark} drop`])),
    },
  };
}

async function dropChanges(
  traffic: TrafficSelection,
  matchesOf: (site: ResolvedTraffic) => Result<NftMatches>,
  mode: DropMode,
  context: HostFaultContext,
  fraction = 1,
): Changes {
  const site = await resolveTraffic(traffic, context);
  if (!site.ok) return site;
  const matches = matchesOf(site.value);
  if (!matches.ok) return matches;
  const dropRules = mode === 'silent' ? await silentDropRules(site.value, context) : REJECT_RULES;
  const rules = fraction < 1 ? [randomAcceptRule(fraction), ...dropRules.rules] : dropRules.rules;
  return ok([tableChange({ ...dropRules, traffic, site: site.value, matches: matches.value, rules }, context)]);
}

/** `fraction` is the drop probability of each packet in each direction. */
export const dropOnPath = (traffic: TrafficSelection, context: HostFaultContext, fraction = 1): Changes =>
  dropChanges(traffic, (site) => pathMatches(traffic, site), 'silent', context, fraction);

export const blockService = (traffic: TrafficSelection, mode: DropMode, context: HostFaultContext): Changes =>
  dropChanges(traffic, (site) => serviceMatches(traffic, mode, site), mode, context);

export const closeOwnPorts = (traffic: TrafficSelection, mode: DropMode, context: HostFaultContext): Changes =>
  dropChanges(traffic, (site) => ownPortMatches(traffic, mode, site), mode, context);

export const missingForDrops = (host: HostProbe, fraction = 1): Promise<string | null> =>
  missingForNft(host, fraction < 1 ? randomAcceptRule(fraction) : 'drop');

export const missingForMode = (host: HostProbe, { mode }: { readonly mode: DropMode }): Promise<string | null> =>
  missingForNft(host, mode === 'silent' ? 'drop' : RESET);
