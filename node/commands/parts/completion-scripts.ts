// Generates completion scripts for bash, zsh and fish from the command definitions. An option completes as a path if
// its placeholder is `<file>` or `<folder>`, and an argument if it is a PathArgument. Choices complete as themselves.

import { type Argument, type Command, Help, type Option } from 'commander';
import { PathArgument } from './path-argument.ts';

/** The completions for one position: nothing, paths, or a list of words. */
type Offer = 'nothing' | 'file' | 'folder' | readonly string[];

function offerOf({ flags, argChoices }: Option): Offer {
  const placeholder = /[<[](file|folder)[\]>]/.exec(flags)?.[1];
  return argChoices ?? (placeholder as 'file' | 'folder' | undefined) ?? 'nothing';
}

const offerOfArgument = (argument: Argument): Offer => argument.argChoices ?? (argument instanceof PathArgument ? 'file' : 'nothing');

interface Flag {
  /** Including dashes, with the short name first. */
  readonly names: readonly string[];
  readonly about: string;
  /** Null if the flag takes no value or an optional one, so the next word may be an argument. */
  readonly value: Offer | null;
}

interface Verb {
  readonly name: string;
  readonly about: string;
  readonly flags: readonly Flag[];
  readonly arguments: Offer;
}

const verbOf = (command: Command): Verb => ({
  name: command.name(),
  about: command.description(),
  flags: new Help().visibleOptions(command).map((option) => ({
    names: [option.short, option.long].filter((name) => name !== undefined),
    about: option.description,
    value: option.required ? offerOf(option) : null,
  })),
  // One completion for all positions. In commands with several arguments, the later ones or all of them are paths.
  arguments: command.registeredArguments.map(offerOfArgument).find((offer) => offer !== 'nothing') ?? 'nothing',
});

const quoted = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** Returns the cases for completing a flag's value, with one line for all flags that complete alike. */
function bashCases(verbs: readonly Verb[]): string[] {
  const places = new Map<string, string[]>();
  const add = (place: string, offer: Offer): void => {
    const action = typeof offer === 'string' ? offer : `words='${offer.join(' ')}'`;
    places.set(action, [...(places.get(action) ?? []), place]);
  };
  for (const { name, flags } of verbs)
    for (const { names, value } of flags) if (value !== null) for (const each of names) add(`'${name} ${each}'`, value);
  const actions: Readonly<Record<string, string>> = {
    file: 'return',
    folder: 'compopt -o dirnames +o default 2>/dev/null; return',
    nothing: ':',
  };
  return [...places].map(([action, at]) => `    ${at.join('|')}) ${actions[action] ?? action} ;;`);
}

function bash(verbs: readonly Verb[]): string {
  const ofVerbs = verbs.map(({ name, flags, arguments: offer }) => {
    const words = flags.flatMap(({ names }) => names).join(' ');
    const argument = typeof offer === 'string' ? (offer === 'nothing' ? ':' : 'return') : `words='${offer.join(' ')}'`;
    return `    ${quoted(`${name} `)}*) case $cur in -*) words='${words}' ;; *) ${argument} ;; esac ;;`;
  });
  // `return` falls back to the shell's file completion, and every other path disables it. Bash splits `--flag=value`
  // into three words.
  return `# bash completion of quilt-swarm, made by: quilt-swarm completion bash
_quilt_swarm() {
  local cur=\${COMP_WORDS[COMP_CWORD]} prev=\${COMP_WORDS[COMP_CWORD - 1]} words=
  if [[ $cur == = ]]; then cur=; elif [[ $prev == = ]]; then prev=\${COMP_WORDS[COMP_CWORD - 2]}; fi
  if ((COMP_CWORD == 1)); then
    words='${verbs.map(({ name }) => name).join(' ')} --help --version'
  else
    case "\${COMP_WORDS[1]} $prev" in
${[...bashCases(verbs), ...ofVerbs].map((line) => `  ${line}`).join('\n')}
    esac
  fi
  compopt +o default 2>/dev/null
  COMPREPLY=($(compgen -W "$words" -- "$cur"))
}
complete -o default -F _quilt_swarm quilt-swarm
`;
}

const zshText = (text: string): string => text.replace(/[[\]:\\]/g, String.raw`\$&`);

function zshAction(offer: Offer): string {
  if (typeof offer !== 'string') return `(${offer.join(' ')})`;
  return { nothing: ' ', file: '_files', folder: '_files -/' }[offer];
}

function zsh(verbs: readonly Verb[]): string {
  const cases = verbs.map(({ name, flags, arguments: offer }) => {
    const specs = flags.flatMap(({ names, about, value }) =>
      names.map((each) => {
        const takesValue = value === null ? '' : `:value:${zshAction(value)}`;
        // Flags with a value are treated as repeatable, as most are.
        const start = value === null ? each : `*${each}${each.startsWith('--') ? '=' : '+'}`;
        return quoted(`${start}[${zshText(about)}]${takesValue}`);
      }),
    );
    return `    ${name}) _arguments ${[...specs, quoted(`*:argument:${zshAction(offer)}`)].join(' ')} ;;`;
  });
  return `#compdef quilt-swarm
# zsh completion of quilt-swarm, made by: quilt-swarm completion zsh
_quilt_swarm() {
  if ((CURRENT == 2)); then
    local -a verbs=(${verbs.map(({ name, about }) => quoted(`${name}:${zshText(about)}`)).join(' ')})
    _describe verb verbs
    return
  fi
  local verb=$words[2]
  shift words
  ((CURRENT--))
  case $verb in
${cases.join('\n')}
  esac
}
# Read from a folder of $fpath it is the function itself; sourced, it has to be made known.
if [[ $funcstack[1] == _quilt-swarm ]]; then _quilt_swarm "$@"; else compdef _quilt_swarm quilt-swarm; fi
`;
}

function fishValue(value: Offer | null): string {
  if (value === null) return '';
  if (typeof value !== 'string') return ` -x -a ${quoted(value.join(' '))}`;
  return { nothing: ' -x', file: ' -r -F', folder: " -x -a '(__fish_complete_directories)'" }[value];
}

function fish(verbs: readonly Verb[]): string {
  const lines = verbs.flatMap(({ name, about, flags, arguments: offer }) => {
    const within = `complete -c quilt-swarm -n '__fish_seen_subcommand_from ${name}'`;
    const argument = offer === 'nothing' ? [] : [`${within}${typeof offer === 'string' ? ' -F' : ` -a ${quoted(offer.join(' '))}`}`];
    return [
      `complete -c quilt-swarm -n __fish_use_subcommand -a ${name} -d ${quoted(about)}`,
      ...flags.map(({ names, about: flagAbout, value }) => {
        const spelt = names.map((each) => (each.startsWith('--') ? `-l ${each.slice(2)}` : `-s ${each.slice(1)}`)).join(' ');
        return `${within} ${spelt}${fishValue(value)} -d ${quoted(flagAbout)}`;
      }),
      ...argument,
    ];
  });
  return `# fish completion of quilt-swarm, made by: quilt-swarm completion fish\ncomplete -c quilt-swarm -f\n${lines.join('\n')}\n`;
}

const scripts = { bash, zsh, fish } as const;
export type Shell = keyof typeof scripts;

const from =
  (write: (verbs: readonly Verb[]) => string) =>
  (commands: readonly Command[]): string =>
    write(commands.map(verbOf));

/** Script generators by shell. */
export const completionScripts: Readonly<Record<Shell, (commands: readonly Command[]) => string>> = {
  bash: from(bash),
  zsh: from(zsh),
  fish: from(fish),
};
