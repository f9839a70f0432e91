// Assembles all generated files of the repository.

import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';
import { editorSchemaText } from '../../node/scenario/json-schema.ts';
import { benchmarkFiles } from './benchmarks.ts';
import { cliPage } from './cli.ts';
import { cloudPermissionsPage } from './cloud-permissions.ts';
import { consoleApiPage } from './console-api.ts';
import { endpointPages } from './endpoints.ts';
import { exitCodesPage } from './exit-codes.ts';
import { faultsPage, scoutPage } from './faults.ts';
import { KeyTables } from './key-tables.ts';
import { type Page, renderPage, table } from './markdown.ts';
import { metricsPage } from './metrics.ts';
import { scenarioPage } from './scenario.ts';
import { sourcesPage } from './sources.ts';
import { testTargetPage } from './test-target.ts';
import { verdictPage } from './verdict.ts';

export const REFERENCE_FOLDER = 'docs/reference';

export interface GeneratedFiles {
  /** The contents, by path from the root of the repository. */
  readonly files: ReadonlyMap<string, string>;
  readonly undescribedKeys: readonly string[];
}

function indexText(general: readonly Page[], endpoints: readonly Page[]): string {
  const rowOf = ({ path, title, summary }: Page): string[] => [`[${title}](${path})`, summary];
  const blocks = [
    `These pages are generated from the program's schemas and declarations. Editors and \`--help\` show the same descriptions of keys and
    flags. To learn how to do a task, start from the [guides](../README.md).`,
    table(['Page', 'Contents'], general.map(rowOf)),
    '## Endpoint types',
    'Each page has the options, metrics and error causes of its type.',
    table(['Page', 'Endpoint'], endpoints.map(rowOf)),
  ];
  return renderPage({ title: 'Reference', blocks });
}

export async function generateFiles(): Promise<GeneratedFiles> {
  const endpointTypes = [...(await loadEndpointTypes()).values()];
  const faultTypes = await loadFaultTypes();
  const tables = new KeyTables();
  const endpoints = await endpointPages(endpointTypes, tables);
  const general = [
    await cliPage(),
    exitCodesPage(),
    scenarioPage(tables),
    metricsPage(endpointTypes),
    verdictPage(),
    faultsPage(faultTypes, tables),
    scoutPage(tables),
    await sourcesPage(tables),
    await cloudPermissionsPage(),
    consoleApiPage(),
    testTargetPage(),
  ];
  const files = new Map([...general, ...endpoints].map((page) => [`${REFERENCE_FOLDER}/${page.path}`, renderPage(page)]));
  files.set(`${REFERENCE_FOLDER}/README.md`, indexText(general, endpoints));
  for (const [path, text] of benchmarkFiles()) files.set(path, text);
  files.set('scenarios/scenario.schema.json', editorSchemaText(endpointTypes, faultTypes));
  return { files, undescribedKeys: tables.undescribedKeys() };
}
