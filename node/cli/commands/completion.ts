// `quilt-swarm completion SHELL`: prints a bash, zsh or fish script that completes commands, flags and file arguments.
// It is generated from the command definitions (completion-scripts.ts), so it is self-contained and starts no process
// on Tab. It must be regenerated after an upgrade.

import { Argument, Command } from 'commander';
import { write } from '../../adapters/terminal.ts';
import { commandTable } from '../command-table.ts';
import { completionScript, SHELLS, type Shell } from '../completion-scripts.ts';

const INSTALL = `
To install:
  bash:  echo 'source <(quilt-swarm completion bash)' >> ~/.bashrc
  zsh:   quilt-swarm completion zsh > "\${fpath[1]}/_quilt-swarm"
  fish:  quilt-swarm completion fish > ~/.config/fish/completions/quilt-swarm.fish`;

async function print(shell: Shell): Promise<void> {
  const commands = [command()];
  for (const entry of Object.values(commandTable)) commands.push((await entry.load()).command());
  write(completionScript(shell, commands));
}

export function command(): Command {
  return new Command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<shell>', 'shell to print the script for').choices(SHELLS))
    .addHelpText('after', INSTALL)
    .action(print);
}
