// Renders the flags, routes and messages of the test target.

import { command } from '../../node/cli/commands/target.ts';
import { TARGET_FIELDS } from '../../node/target/options.ts';
import { optionRow, visibleOptions } from './cli.ts';
import { code, type Page, table } from './markdown.ts';
import { TARGET_INTERFACE } from './target-interface.ts';

export function testTargetPage(): Page {
  const flagRows = visibleOptions(command()).map((option) => {
    const setting = TARGET_FIELDS.find((field) => 'setting' in field && field.flag === option.name());
    return [...optionRow(option), setting === undefined ? '' : code(setting.key)];
  });
  const blocks = [
    '`quilt-swarm target` starts a small conferencing and webcast service. The [guide](../start/test-target.md) shows how to use it.',
    '## Flags and settings',
    `\`PATCH /api/settings\` changes a setting while the target runs. The four request fault rates must add up to at most 1, and so must the
    three segment fault rates. The outcome of the nth request or WebSocket upgrade depends only on the seed, n and the rates.`,
    table(['Flag', 'Description', 'Setting'], flagRows),
    ...TARGET_INTERFACE.flatMap(({ title, description, tables }) => [
      `## ${title}`,
      description,
      ...tables.map(({ columns, rows }) => table(columns, rows)),
    ]),
  ];
  return { path: 'test-target.md', title: 'Test target', summary: 'Flags, routes, messages and statistics of the mock service.', blocks };
}
