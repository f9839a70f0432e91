// Network faults that drop all or a fraction of packets, either silently or with a rejection. A datagram that a
// firewall drops on output makes the sender's call fail with EPERM, which no real outage does and which crashes some
// servers. It is therefore only marked on output and dropped at the interface (the egress hook, Linux 5.16), where the
// drop looks like a full queue.

import { ok, type Result } from '../../../base/errors.ts';
import type { HostChange, HostFaultContext, HostProbe } from '../../fault.ts';
import { type NftMatches, nftNameSet, ownPortMatches, pathMatches, serviceMatches, tunneledAcceptRules } from './matches.ts';
import { handleOf, missingNftPrerequisite, type NftTable, nftBlock, tableChange, tryChain } from './nft-table.ts';
import type { DropMode, TrafficSelection } from './options.ts';
import { type ResolvedTraffic, resolveTraffic } from './resolve-traffic.ts';
import { changesWithin } from './within.ts';

type Changes = Promise<Result<readonly HostChange[]>>;
type DropRules = Pick<NftTable, 'rules' | 'extraChains'>;

const RANDOM_RANGE = 1_000_000;
const RESET_RULE = 'meta l4proto tcp reject with tcp reset';
const REJECT_RULES: DropRules = { rules: [RESET_RULE, 'reject'] };

const randomAcceptRule = (fraction: number): string => `numgen random mod ${RANDOM_RANGE} >= ${Math.round(fraction * RANDOM_RANGE)} accept`;
const egressHookOf = (name: string): string => `type filter hook egress device "${name}" priority 0;`;

async function silentDropRules({ interfaces }: ResolvedTraffic, { host, tag }: HostFaultContext): Promise<DropRules> {
  if ((await tryChain(host, 'netdev', egressHookOf('lo'))).code !== 0) return { rules: ['drop'] };
  const mark = `${handleOf(tag)}:dead`;
  const egressInterfaces = [...new Set(['lo', ...interfaces])];
  return {
    rules: [`meta iif 0 meta l4proto udp meta priority set ${mark} accept`, 'drop'],
    extraChains: {
      inet: nftBlock('chain other_exits', [
        'type filter hook postrouting priority 0;',
        `meta priority ${mark} oifname != ${nftNameSet(egressInterfaces)} drop`,
      ]),
      netdev: egressInterfaces.flatMap((name, index) =>
        nftBlock(`chain exit_${index}`, [egressHookOf(name), `meta priority ${mark} drop`]),
      ),
    },
  };
}

const dropChanges = (
  traffic: TrafficSelection,
  matchesOf: (resolved: ResolvedTraffic) => Result<NftMatches>,
  mode: DropMode,
  outer: HostFaultContext,
  fraction = 1,
): Changes =>
  changesWithin(traffic.within, outer, async (context) => {
    const resolved = await resolveTraffic(traffic, context);
    if (!resolved.ok) return resolved;
    const matches = matchesOf(resolved.value);
    if (!matches.ok) return matches;
    const dropRules = mode === 'silent' ? await silentDropRules(resolved.value, context) : REJECT_RULES;
    // A packet cannot be dropped twice, so only a partial loss has to mind tunnels.
    const sparing = fraction < 1 ? [...tunneledAcceptRules(traffic, resolved.value), randomAcceptRule(fraction)] : [];
    return ok([tableChange({ ...dropRules, traffic, resolved: resolved.value, matches: matches.value, sparing }, context)]);
  });

/** `fraction` is the drop probability of each packet in each direction. */
export const dropOnPath = (traffic: TrafficSelection, context: HostFaultContext, fraction = 1): Changes =>
  dropChanges(traffic, (resolved) => pathMatches(traffic, resolved), 'silent', context, fraction);

export const blockService = (traffic: TrafficSelection, mode: DropMode, context: HostFaultContext): Changes =>
  dropChanges(traffic, (resolved) => serviceMatches(traffic, mode, resolved), mode, context);

export const blockLocalPorts = (traffic: TrafficSelection, mode: DropMode, context: HostFaultContext): Changes =>
  dropChanges(traffic, (resolved) => ownPortMatches(traffic, mode, resolved), mode, context);

export const missingDropPrerequisite = (host: HostProbe, fraction = 1): Promise<string | null> =>
  missingNftPrerequisite(host, fraction < 1 ? randomAcceptRule(fraction) : 'drop');

export const missingModePrerequisite = (host: HostProbe, { mode }: { readonly mode: DropMode }): Promise<string | null> =>
  missingNftPrerequisite(host, mode === 'silent' ? 'drop' : RESET_RULE);
