// Renders the fault types and the keys of scout.yaml.

import type { FaultRegistry, FaultType } from '../../node/faults/fault.ts';
import { scoutFileSchema } from '../../node/faults/scout/scout-file.ts';
import { faultDescription } from '../../node/scenario/json-schema.ts';
import type { KeyTables } from './key-tables.ts';
import { code, escapeText, type Page, sentence, table } from './markdown.ts';
import { inlineYaml } from './schema-keys.ts';

const FAULTS_PATH = 'faults.md';

const ACTORS: Readonly<Record<FaultType['actor'], string>> = {
  scout: 'A scout',
  callers: 'The workers',
  node: 'A load node',
  coordinator: 'The coordinator',
};

const REQUIREMENTS = [
  `Faults of processes and resources need Linux, and a scout that runs as root or as the owner of the process. Systemd units and cgroups
  always need root.`,
  `Faults of a host's network need root or \`CAP_NET_ADMIN\`, nftables and iproute2. They spare the scout's connections to the swarm,
  neighbor discovery and DHCP. Before Linux 5.16, a program receives \`EPERM\` when one of its outgoing datagrams is dropped.`,
];

/** What the `hitUnit` of each type counts. The compliance suite checks that no type is missing. */
const HIT_COUNTING = [
  [
    '`partition`, `flap`, `blip`, `loss`, `dependency`, `dns`, `port`',
    'Packets that were dropped or rejected',
    'The nftables table is deleted or flushed',
  ],
  ['`delay`, `bandwidth`', "Packets that were sent to the fault's queue", 'The table or the qdisc is deleted'],
  [
    '`proxy`',
    'Connections whose data or end was changed, or that were refused. With `status`, the unit is `requests`.',
    'Its file in the journal is deleted',
  ],
  ['`pause`', 'Processes that were suspended', 'One of them is resumed, but not when it is killed'],
  ['`kill`, `restart`, `crash-loop`', 'Processes that were signaled, in all cycles', 'Never, because a supervisor may restart them'],
  ['`descriptors`, `clock`', 'Processes whose limit or clock was changed', 'The limit or the offset is changed again'],
  ['`delete-pod`, `evict-pod`', 'Pods that were deleted or evicted', 'Never'],
  ['`disk-full`', 'The size of the fill file', 'The file is deleted'],
  ['`slow-disk`', 'Reads and writes that were subject to the limit', 'The limit is changed again, but not when the service stops'],
  ['`memory-leak`', 'The peak growth of the helper process', 'Never, because the OOM killer may end it'],
  ['`cpu-hog`', 'The CPU time of the helper process', 'The helper process is killed, but not when the service stops'],
  ['`impairment`, `cut`', 'Endpoints whose link was impaired, or that were running at the cut', 'Never'],
  ['`lose-node`, `lose-coordinator`', 'Nodes that were lost', 'Never'],
  ['`command`', 'Nothing, because the effect of your command is unknown', 'Never'],
];

function faultBlocks(fault: FaultType, tables: KeyTables): string[] {
  const { type, options, example } = fault;
  const isInstantaneous = fault.isInstantaneous?.(options.parse(example)) === true;
  return [
    `## ${type}`,
    `${escapeText(faultDescription(fault))}${isInstantaneous ? ' It takes no `for`.' : ''}`,
    `Example: ${code(`${type}: ${inlineYaml(example)}`)}`,
    ...tables.render(options, { page: FAULTS_PATH, heading: type, path: type, linksSharedKeys: true }),
  ];
}

export function faultsPage(registry: FaultRegistry, tables: KeyTables): Page {
  const faults = [...registry.values()];
  const overview = faults.map(({ type, summary, actor, hitUnit }) => [
    `[${code(type)}](#${type})`,
    sentence(summary),
    ACTORS[actor],
    hitUnit ?? '',
  ]);
  const blocks = [
    `A fault has the key of one type, next to the [keys that schedule it](scenario.md#faults). Most types accept a plain value as a short
    form of their first key. The [guide](../faults/faults.md) shows how to inject faults and read their impact.`,
    table(['Type', 'Effect', 'Applied by', 'Counts'], overview),
    ...REQUIREMENTS,
    ...faults.flatMap((fault) => faultBlocks(fault, tables)),
    '## What each fault counts',
    'A scheduled fault that hit nothing, or that something else removed, counts as not applied and fails the run.',
    table(['Types', 'What is counted', 'Counts as removed when'], HIT_COUNTING),
  ];
  return { path: FAULTS_PATH, title: 'Fault types', summary: 'The options and requirements of every fault.', blocks };
}

export function scoutPage(tables: KeyTables): Page {
  const path = 'scout.md';
  const blocks = [
    `A [scout](../faults/scouts.md) reads this file when it starts. Without one, it only monitors. The file names programs that the scout
    executes, so other users must not be able to write to it. Each map may have 32 names. A command is a list of the program and its
    arguments. [Value types](scenario.md#value-types) explains the second column.`,
    '## Keys',
    ...tables.render(scoutFileSchema, { page: path, heading: 'Keys' }),
  ];
  return { path, title: 'scout.yaml', summary: 'What a scout monitors, and which faults its host allows.', blocks };
}
