// Generates completion scripts for bash, zsh and fish from the command definitions. An option completes as a path if
// its placeholder is `<file>` or `<folder>`, and an argument if it is a PathArgument. Choices complete as themselves.

import { type Argument, type Command, Help, type Option } from 'commander';
import { PathArgument } from '../app/options/path-argument.ts';

/** The completions for one position: nothing, paths, or a list of words. */
type Completion = 'nothing' | 'file' | 'folder' | readonly string[];

function completionOf({ flags, argChoices }: Option): Completion {
  const placeholder = /[<[](file|folder)[\]>]/.exec(flags)?.[1];
  return argChoices ?? (placeholder as 'file' | 'folder' | undefined) ?? 'nothing';
}

const completionOfArgument = (argument: Argument): Completion =>
  argument.argChoices ?? (argument instanceof PathArgument ? 'file' : 'nothing');

type CommandSpec = ReturnType<typeof specOf>;

const specOf = (command: Command) => ({
  name: command.name(),
  description: command.description(),
  flags: new Help().visibleOptions(command).map((option) => ({
    /** Including dashes, with the short name first. */
    names: [option.short, option.long].filter((name) => name !== undefined),
    description: option.description,
    /** Null if the flag takes no value or an optional one, so the next word may be an argument. */
    value: option.required ? completionOf(option) : null,
  })),
  // One completion for all positions. In commands with several arguments, the later ones or all of them are paths.
  arguments: command.registeredArguments.map(completionOfArgument).find((each) => each !== 'nothing') ?? ('nothing' as const),
});

const shellQuote = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** Returns the cases for completing a flag's value, with one line for all flags that complete alike. */
function bashCases(commandSpecs: readonly CommandSpec[]): string[] {
  const positions = new Map<string, string[]>();
  const add = (position: string, completion: Completion): void => {
    const action = typeof completion === 'string' ? completion : `words='${completion.join(' ')}'`;
    positions.set(action, [...(positions.get(action) ?? []), position]);
  };
  for (const { name, flags } of commandSpecs)
    for (const { names, value } of flags) if (value !== null) for (const flagName of names) add(`'${name} ${flagName}'`, value);
  const actions: Readonly<Record<string, string>> = {
    file: 'return',
    folder: 'compopt -o dirnames +o default 2>/dev/null; return',
    nothing: ':',
  };
  return [...positions].map(([action, patterns]) => `    ${patterns.join('|')}) ${actions[action] ?? action} ;;`);
}

function bash(commandSpecs: readonly CommandSpec[]): string {
  const commandCases = commandSpecs.map(({ name, flags, arguments: completion }) => {
    const words = flags.flatMap(({ names }) => names).join(' ');
    const argument = typeof completion === 'string' ? (completion === 'nothing' ? ':' : 'return') : `words='${completion.join(' ')}'`;
    return `    ${shellQuote(`${name} `)}*) case $cur in -*) words='${words}' ;; *) ${argument} ;; esac ;;`;
  });
  // `return` falls back to the shell's file completion, and every other path disables it. Bash splits `--flag=value`
  // into three words.
  return `# bash completion of quilt-swarm, made by: quilt-swarm completion bash
_quilt_swarm() {
  local cur=\${COMP_WORDS[COMP_CWORD]} prev=\${COMP_WORDS[COMP_CWORD - 1]} words=
  if [[ $cur == = ]]; then cur=; elif [[ $prev == = ]]; then prev=\${COMP_WORDS[COMP_CWORD - 2]}; fi
  if ((COMP_CWORD == 1)); then
    words='${commandSpecs.map(({ name }) => name).join(' ')} --help --version'
  else
    case "\${COMP_WORDS[1]} $prev" in
${[...bashCases(commandSpecs), ...commandCases].map((line) => `  ${line}`).join('\n')}
    esac
  fi
  compopt +o default 2>/dev/null
  COMPREPLY=($(compgen -W "$words" -- "$cur"))
}
complete -o default -F _quilt_swarm quilt-swarm
`;
}

const escapeZsh = (text: string): string => text.replace(/[[\]:\\]/g, String.raw`\$&`);

function zshAction(completion: Completion): string {
  if (typeof completion !== 'string') return `(${completion.join(' ')})`;
  return { nothing: ' ', file: '_files', folder: '_files -/' }[completion];
}

function zsh(commandSpecs: readonly CommandSpec[]): string {
  const cases = commandSpecs.map(({ name, flags, arguments: completion }) => {
    const specs = flags.flatMap(({ names, description, value }) =>
      names.map((flagName) => {
        const takesValue = value === null ? '' : `:value:${zshAction(value)}`;
        // Flags with a value are treated as repeatable, as most are.
        const flagSpec = value === null ? flagName : `*${flagName}${flagName.startsWith('--') ? '=' : '+'}`;
        return shellQuote(`${flagSpec}[${escapeZsh(description)}]${takesValue}`);
      }),
    );
    return `    ${name}) _arguments ${[...specs, shellQuote(`*:argument:${zshAction(completion)}`)].join(' ')} ;;`;
  });
  return `#compdef quilt-swarm
# zsh completion of quilt-swarm, made by: quilt-swarm completion zsh
_quilt_swarm() {
  if ((CURRENT == 2)); then
    local -a subcommands=(${commandSpecs.map(({ name, description }) => shellQuote(`${name}:${escapeZsh(description)}`)).join(' ')})
    _describe command subcommands
    return
  fi
  local subcommand=$words[2]
  shift words
  ((CURRENT--))
  case $subcommand in
${cases.join('\n')}
  esac
}
# Read from a folder of $fpath it is the function itself; sourced, it has to be made known.
if [[ $funcstack[1] == _quilt-swarm ]]; then _quilt_swarm "$@"; else compdef _quilt_swarm quilt-swarm; fi
`;
}

function fishValue(value: Completion | null): string {
  if (value === null) return '';
  if (typeof value !== 'string') return ` -x -a ${shellQuote(value.join(' '))}`;
  return { nothing: ' -x', file: ' -r -F', folder: " -x -a '(__fish_complete_directories)'" }[value];
}

function fish(commandSpecs: readonly CommandSpec[]): string {
  const lines = commandSpecs.flatMap(({ name, description, flags, arguments: completion }) => {
    const linePrefix = `complete -c quilt-swarm -n '__fish_seen_subcommand_from ${name}'`;
    const argument =
      completion === 'nothing'
        ? []
        : [`${linePrefix}${typeof completion === 'string' ? ' -F' : ` -a ${shellQuote(completion.join(' '))}`}`];
    return [
      `complete -c quilt-swarm -n __fish_use_subcommand -a ${name} -d ${shellQuote(description)}`,
      ...flags.map(({ names, description: flagAbout, value }) => {
        const nameOptions = names
          .map((flagName) => (flagName.startsWith('--') ? `-l ${flagName.slice(2)}` : `-s ${flagName.slice(1)}`))
          .join(' ');
        return `${linePrefix} ${nameOptions}${fishValue(value)} -d ${shellQuote(flagAbout)}`;
      }),
      ...argument,
    ];
  });
  return `# fish completion of quilt-swarm, made by: quilt-swarm completion fish\ncomplete -c quilt-swarm -f\n${lines.join('\n')}\n`;
}

const GENERATORS = { bash, zsh, fish } as const;
export type Shell = keyof typeof GENERATORS;
export const SHELLS = Object.keys(GENERATORS) as Shell[];

export const completionScript = (shell: Shell, commands: readonly Command[]): string => GENERATORS[shell](commands.map(specOf));
