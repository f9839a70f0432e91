// Asks hosts which of a scenario's programs a node would find on them.

import { shellQuote } from '../../cloud-init.ts';
import { type HostCall, OUTPUT_PREFIX } from './host-call.ts';
import { NODE_SEARCH_PATH } from './host-scripts.ts';
import type { Host } from './inventory.ts';

/** Returns the commands that each host has, by the host's name. A host that does not respond is left out. */
export async function findCommands(
  hosts: readonly Host[],
  call: HostCall,
  commands: readonly string[],
): Promise<Map<string, readonly string[]>> {
  if (commands.length === 0) return new Map();
  const script = `PATH=${NODE_SEARCH_PATH}
for name in ${commands.map(shellQuote).join(' ')}; do
  if command -v -- "$name" >/dev/null; then printf '%s\\n' "${OUTPUT_PREFIX}$name"; fi
done
`;
  const results = await Promise.all(hosts.map(async (host) => ({ host, ...(await call(host, script)) })));
  return new Map(results.filter(({ error }) => error === null).map(({ host, lines }) => [host.name, lines]));
}
