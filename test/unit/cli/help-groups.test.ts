// Long help texts are grouped by task, and no flag or command is left without a group.

import { expect, it } from 'vitest';
import { FULL_HELP, runCommand } from '../../../node/app/finish.ts';
import { commandHeadings, commandTable, OTHER_COMMANDS_HEADING } from '../../../node/cli/command-table.ts';

it.each([
  ['run', 'Load options:', 'Request options for a URL:'],
  ['plan', 'Load options:', 'Request options for a URL:'],
  ['size', 'Search options:', 'Request options for a URL:'],
  ['seed', 'Node options:', 'Joining options:'],
  ['join', 'Node options:', 'Joining options:'],
  ['launch', 'Cloud options:', 'Cost options:'],
  ['target', 'Server options:', 'HTTP options:'],
])('groups every flag of %s, beginning with its main task', async (name, ...firstHeadings) => {
  let help = '';
  const command = (await commandTable[name]!.load()).command().configureOutput({ writeOut: (text) => (help += text) });
  await runCommand(command, ['--help']);
  expect(help.match(/^(?! ).*options.*:$/gim)?.slice(0, 2)).toEqual(firstHeadings);
  expect(help).toContain('Other options:\n  -h, --help');
});

it('describes the common flags of run, and names all others', async () => {
  const helpOf = async (flag: string): Promise<string> => {
    let help = '';
    await runCommand((await commandTable.run!.load()).command().configureOutput({ writeOut: (text) => (help += text) }), [flag]);
    return help;
  };
  const [short, full] = [await helpOf('--help'), await helpOf(FULL_HELP)];
  const described = [...full.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)].map(([, flag]) => flag);
  expect(short.match(/--[\w-]+/g)).toEqual(expect.arrayContaining(described));
  expect(short.split('\n').length).toBeLessThan(full.split('\n').length / 2);
});

it('groups every command', () => {
  const headings = commandHeadings(Object.keys(commandTable));
  expect([...headings].filter(([, heading]) => heading === OTHER_COMMANDS_HEADING)).toEqual([]);
});
