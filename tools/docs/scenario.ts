// Renders the keys of a scenario, except those that endpoint types and fault types define.

import { LEVELS_MAX } from '../../node/base/yaml/nesting.ts';
import { SCENARIO_BYTES_MAX } from '../../node/base/yaml/source-map.ts';
import { IMPAIRMENT_PRESETS } from '../../node/plan/impairment.ts';
import { STAGES, scenarioSchema } from '../../node/scenario/schema.ts';
import type { KeyTables } from './key-tables.ts';
import { code, codeList, escapeText, type Page, table } from './markdown.ts';
import { inlineYaml, VALUE_TYPES } from './schema-keys.ts';

const BASIC_TYPES = [
  ['scalar', 'A string, a number or a boolean.'],
  ['map by name', 'A map whose keys you choose. A name has up to 63 letters, digits, `_` and `-`, and does not start with a digit.'],
];

function stageRows(): string[][] {
  return Object.entries<Readonly<Record<string, boolean>>>(STAGES).map(([stage, isRequired]) => {
    const keys = Object.keys(isRequired);
    return [code(stage), codeList(keys.filter((key) => isRequired[key])), codeList(keys.filter((key) => !isRequired[key]))];
  });
}

export function scenarioPage(tables: KeyTables): Page {
  const path = 'scenario.md';
  const typeRows = [...VALUE_TYPES].map(([{ description = '' }, name]) => [name, escapeText(description)]);
  const presetRows = Object.entries(IMPAIRMENT_PRESETS).map(([name, conditions]) => [code(name), code(inlineYaml(conditions))]);
  const blocks = [
    `The [guide](../write/scenarios.md) shows how to write a scenario. The keys under \`behavior\` are on the page of each
    [endpoint type](README.md#endpoint-types), and each fault also has the key of its [fault type](faults.md). A key with a link has keys
    of its own. [Value types](#value-types) explains the second column.`,
    `An unknown key or a value beyond a limit is an error. A file may have ${SCENARIO_BYTES_MAX / 2 ** 20} MiB. With its YAML aliases
    expanded, it may have 1,000,000 keys and values, 100 MiB of text, and at most ${LEVELS_MAX.toLocaleString('en-US')} levels of
    nesting (fewer if the parser runs out of stack).`,
    '## Keys',
    ...tables.render(scenarioSchema, { page: path, heading: 'Keys' }),
    '## Stages',
    table(['Stage', 'Required keys', 'Optional keys'], stageRows()),
    '## Impairment presets',
    'The presets are rough approximations of common networks.',
    table(['Preset', 'Conditions'], presetRows),
    '## Value types',
    table(['Type', 'Format'], [...typeRows, ...BASIC_TYPES]),
  ];
  return { path, title: 'Scenario keys', summary: 'Groups, load, data, thresholds and the other sections, with their limits.', blocks };
}
