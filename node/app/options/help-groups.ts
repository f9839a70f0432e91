// Groups the flags in --help by task, for the commands that have many. A flag that was declared under a heading keeps it.
// The --help of `run` describes only its common flags, and names the others.

import { type Command, Help, type HelpConfiguration, type Option } from 'commander';
import { wrap } from '../../results/present/terminal/text.ts';

/** A heading with the names of its flags. A name that ends in `*` is a prefix. */
type Group = readonly [heading: string, names?: string];

const OTHER_HEADING = 'Other options:';

const RUN_GROUPS: readonly Group[] = [
  ['Load options:', 'users viewers meetings rate for only max-run-time'],
  ['Request options for a URL:'],
  ['Scenario options:', 'scenario variable variable-file env-file target with extras'],
  ['Debugging options:', 'once show-secrets'],
  ['Output options:', 'quiet summary-mode json no-color tag run-folder out metrics-listen artifacts*'],
  ['Regression options:'],
  ['Node options:', 'nodes workers strict-taint cores label data expect-nodes min-nodes seeds as-seed non-voter with-parent'],
  ['Joining options:', 'listen announce host behind-nat mesh-port bundle-port join-* ticket-ttl arch'],
  ['Node loss options:', 'on-node-loss on-coordinator-loss coordinator-timeout watch-interruption grace-period'],
  [
    'Cloud options:',
    'on mix spot-percent machines-max assume committee seed-on allow-overload ignore-checks image keep-program reserve-addresses',
  ],
  ['Cost options:', 'max-cost yes usd-* paid-*'],
  ['Fault and monitoring options:', 'scout proxy hosts source sources'],
  ['Web console options:', 'console*'],
];

const TARGET_GROUPS: readonly Group[] = [
  ['Server options:', 'host port seed store-* max-connections max-drain-ms exit-on-stdin-close'],
  ['HTTP options:', 'service-time-* error-rate hang-rate reset-rate garbage-rate capacity-rps queue-ms-max max-requests'],
  ['Meeting options:', 'room-* message-* heartbeat-ms max-meetings max-participants* max-message-* max-buffered-* max-presence-*'],
  ['SIP options:', 'sip* max-sip-*'],
  ['H.323 options:', 'h323-* gatekeeper-*'],
  ['Media and WebRTC options:', 'rtp-* mix-fault webrtc-* max-webrtc-*'],
  ['HLS and webcast options:', 'hls-* webcast-*'],
];

const runGroupsStartingWith = (...headings: string[]): Group[] => [...headings.map((heading): Group => [heading]), ...RUN_GROUPS];

/** The groups are shown in this order, and a flag belongs to the first that names it. */
const COMMAND_GROUPS: Readonly<Record<string, readonly Group[]>> = {
  run: RUN_GROUPS,
  plan: RUN_GROUPS,
  seed: runGroupsStartingWith('Node options:', 'Joining options:'),
  join: runGroupsStartingWith('Node options:', 'Joining options:'),
  launch: runGroupsStartingWith('Cloud options:', 'Cost options:'),
  size: [['Search options:', 'up-to by from need precision hold for'], ...RUN_GROUPS],
  target: TARGET_GROUPS,
};

const COMMON_FLAGS: Readonly<Record<string, string>> = {
  run: 'users meetings rate for iterations think header method data-raw variable once tag quiet json out baseline max-worse nodes scout console help',
};

const HELP_COLUMNS = 80;

const isListed = (name: string, names = ''): boolean =>
  names.split(' ').some((listed) => (listed.endsWith('*') ? name.startsWith(listed.slice(0, -1)) : name === listed));

function flagNamesText(command: string, options: readonly Option[], headings: readonly string[]): string {
  const lines = headings.flatMap((heading) => {
    const names = options.filter(({ helpGroupHeading }) => helpGroupHeading === heading).map(({ long }) => long);
    const text = `${heading.replace(' options', '')} ${names.join(' ')}`;
    return names.length === 0 ? [] : wrap(text, HELP_COLUMNS - 4).map((line, index) => `${index === 0 ? '  ' : '    '}${line}`);
  });
  return ['', `More options, which "quilt-swarm help ${command}" describes:`, ...lines].join('\n');
}

/** Leaves the less common flags out of the descriptions, and appends their names. Call it after `groupFlags`. */
export function shortenHelp(command: Command): HelpConfiguration {
  const common = COMMON_FLAGS[command.name()];
  if (common === undefined) return {};
  const { shown = [], named = [] } = Object.groupBy(new Help().visibleOptions(command), (option) =>
    isListed(option.name(), common) ? 'shown' : 'named',
  );
  const ordered = (COMMAND_GROUPS[command.name()] ?? []).map(([heading]) => heading);
  const headings = new Set([...ordered, ...named.flatMap(({ helpGroupHeading }) => helpGroupHeading ?? [])]);
  command.addHelpText('after', () => flagNamesText(command.name(), named, [...headings]));
  return { visibleOptions: () => shown };
}

/** Gives each flag its heading, and returns the help settings that order the headings. */
export function groupFlags(command: Command): HelpConfiguration {
  const groups = COMMAND_GROUPS[command.name()];
  if (groups === undefined) return {};
  const help = new Help();
  for (const option of help.visibleOptions(command)) {
    const [heading = OTHER_HEADING] = groups.find(([, names]) => isListed(option.name(), names)) ?? [];
    option.helpGroup(option.helpGroupHeading ?? heading);
  }
  return {
    groupItems(_all, visible, headingOf) {
      const grouped = Map.groupBy(visible, headingOf);
      const headings = [...groups.map(([heading]) => heading), ...grouped.keys()];
      return new Map(headings.map((heading) => [heading, grouped.get(heading) ?? []]));
    },
  };
}
