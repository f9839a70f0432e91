// The --help text of every command uses standard terms, and shell completion does not depend on its wording.

import { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { PathArgument } from '../../../node/app/options/path-argument.ts';
import { commandTable } from '../../../node/cli/command-table.ts';
import { command as completionCommand } from '../../../node/cli/commands/completion.ts';
import { completionScript } from '../../../node/cli/completion-scripts.ts';

const commands = [
  completionCommand(),
  ...(await Promise.all(Object.values(commandTable).map(async ({ load }) => (await load()).command()))),
];

/** Words that must not appear in help text, each with the term to use instead. */
const NONSTANDARD: readonly (readonly [RegExp, string])[] = [
  [/\b(tells?|told|says?|said)\b/i, 'report, print or specify'],
  [/\bshare (of|answered|sent|whose|never)\b/i, 'fraction or percentage'],
  [/\bfigures?\b/i, 'metric'],
  [/\brent(s|ed)?\b/i, 'provision'],
  [/\bvendors?\b/i, 'cloud provider'],
  [/\bevidence\b/i, 'artifacts'],
  [/\brights\b/i, 'permissions'],
  [/\bsteer(s|ed|ing)?\b/i, 'control'],
  [/\bboards?\b/i, 'live view'],
  [/\bverbs?\b/i, 'command'],
  [/\bprocessors?\b/i, 'CPU'],
  [/\bpictures?\b/i, 'video or image'],
  [/\banew\b/i, 'again'],
  [/\bspoil(s|t|ed)?\b/i, 'invalidate'],
  [/\bjudge[sd]?\b/i, 'evaluate'],
  [/\bchance\b/i, 'sampling noise'],
  [/\bstand-ins?\b/i, 'mock'],
  [/\btimetable\b/i, 'fault schedule'],
  [/\b((thrown|kept) out|got in)\b/i, 'disconnected, rejected or joined'],
  [/\bstands? still\b/i, 'stalls'],
  [/\bso (many|much|often|long)\b/i, 'number of, interval or duration'],
];

/** The help of a command without the flag names, which are public and may contain any word. */
function helpProse(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (part) => (text += part) }).outputHelp();
  return text.replace(/--[\w-]+/g, '').replace(/\s+/g, ' ');
}

const findNonstandardTerms = (text: string): string[] =>
  NONSTANDARD.flatMap(([pattern, term]) => (pattern.exec(text) ?? []).slice(0, 1).map((word) => `"${word}": write ${term}`));

describe('help text uses standard terms', () => {
  it.each(commands.map((command) => [command.name(), command] as const))('in %s --help', (_name, command) => {
    expect(findNonstandardTerms(helpProse(command))).toEqual([]);
  });

  it('in the list of commands', () => {
    expect(Object.values(commandTable).flatMap(({ about }) => findNonstandardTerms(about))).toEqual([]);
  });
});

describe('shell completion', () => {
  const completesPaths = (command: Command): boolean =>
    completionScript('fish', [command])
      .split('\n')
      .some((line) => line.endsWith(`${command.name()}' -F`));

  it('offers paths for a declared path argument, whatever its description', () => {
    expect(completesPaths(new Command('a').addArgument(new PathArgument('<input>', 'what to read')))).toBe(true);
    expect(completesPaths(new Command('b').argument('<name>', 'a name from the scenario file'))).toBe(false);
  });

  it('offers paths for the commands that take scenarios or runs', () => {
    const names = commands.filter(completesPaths).map((command) => command.name());
    expect(names.sort().join(' ')).toBe('compare console examples launch logs new plan report run scale size status stop trend validate');
  });
});

describe('size --precision', () => {
  const parse = (text: string): unknown =>
    commands
      .find((command) => command.name() === 'size')
      ?.options.find(({ long }) => long === '--precision')
      ?.parseArg?.(text, undefined);

  it.each(['15', '15%', '15 %'])('accepts %s', (text) => {
    expect(parse(text)).toBe(15);
  });

  it.each(['%', '0%', '101%', '15%%'])('rejects %s', (text) => {
    expect(() => parse(text)).toThrow('Expected a whole number from 1 to 100.');
  });
});
