// Renders the monitoring sources, the keys of their file, and their limits.

import type { PulledSource } from '../../node/results/measure/sources/metric.ts';
import { READING_LIMITS } from '../../node/results/measure/sources/shared/reading-builder.ts';
import { sourcesFileSchema } from '../../node/results/measure/sources/shared/source-config.ts';
import { RESPONSE_MIB_MAX } from '../../node/results/measure/sources/shared/source-request.ts';
import { loadMetricSources } from '../../node/runtime/registry/metric-registry.ts';
import type { KeyTables } from './key-tables.ts';
import { code, codeList, escapeText, type Page, table } from './markdown.ts';

function sourceBlocks({ name, details = '', example, fromVariable, supportedKeys }: PulledSource): string[] {
  const usage = [`Example: ${code(`--source ${name}=${example}`)}.`];
  if (fromVariable !== undefined) usage.push(`If ${code(fromVariable)} is set, the name alone is enough.`);
  if (supportedKeys.length > 0) usage.push(`In a file, it accepts ${codeList(supportedKeys)}.`);
  return [`## ${name}`, escapeText(details), usage.join(' ')];
}

export async function sourcesPage(tables: KeyTables): Promise<Page> {
  const path = 'sources.md';
  const sources = (await loadMetricSources()).filter((source) => source.kind === 'pulled');
  const blocks = [
    `\`report\` can add [metrics of your monitoring system](../results/monitoring-sources.md) to a report. It reads credentials only from the
    environment, and follows no redirects. To trust a private certificate authority, set \`NODE_EXTRA_CA_CERTS\`.`,
    ...sources.flatMap(sourceBlocks),
    '## Keys',
    'The file of `--sources` has these keys.',
    ...tables.render(sourcesFileSchema, { page: path, heading: 'Keys' }),
    '## Limits',
    table(
      ['Item', 'Limit'],
      [
        ['Size of a response', `${RESPONSE_MIB_MAX} MiB`],
        ['Metrics shown per source', String(READING_LIMITS.charts)],
        ['Series shown per metric', `The ${READING_LIMITS.linesInChart} with the highest peaks`],
        ['Points per series', 'The minimum and maximum of each of up to 200 intervals'],
      ],
    ),
  ];
  return { path, title: 'Monitoring sources', summary: 'Default metrics, credentials and custom queries.', blocks };
}
