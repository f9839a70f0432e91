// Runs `quilt-swarm target` directly from the sources, without the entry script and the other commands.

import { whenFlushed } from '../../node/adapters/terminal.ts';
import { run } from '../../node/cli/commands/target.ts';

const exitCode = await run(process.argv.slice(2));
await whenFlushed();
process.exit(exitCode);
