// Groups the commands by task, for the top-level --help.

const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Getting started:': ['demo', 'run', 'new', 'target', 'doctor'],
  'Prepare a test:': ['validate', 'plan'],
  'Watch and control a run:': ['console', 'status', 'logs', 'scale', 'stop'],
  'Analyze performance:': ['report', 'examples', 'compare', 'baseline', 'trend', 'size'],
  'Run on many machines:': ['seed', 'join', 'bundle', 'launch', 'reap', 'prices'],
  'Monitor hosts and inject faults:': ['scout', 'agent', 'hosts', 'break', 'heal'],
};

export const OTHER_COMMANDS_HEADING = 'Other commands:';

/** Returns the heading of each command, in the order of the help. */
export function commandHeadings(names: readonly string[]): Map<string, string> {
  const headings = new Map<string, string>();
  for (const [heading, members] of Object.entries(COMMAND_GROUPS))
    for (const name of members) if (names.includes(name)) headings.set(name, heading);
  for (const name of names) if (!headings.has(name)) headings.set(name, OTHER_COMMANDS_HEADING);
  return headings;
}
