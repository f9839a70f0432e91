// Wraps a command to run in an isolated network namespace with only a loopback interface, so no traffic leaves it. The
// command dies with the caller.

export const inIsolatedNetwork = (command: readonly string[]): [string, ...string[]] => [
  'setpriv',
  ...['--pdeathsig', 'KILL', 'unshare', '--net', '--', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...command],
];
