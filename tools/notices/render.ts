// Renders the inventory of a build as third-party notices and as an SBOM in CycloneDX 1.6. Neither has a timestamp or a
// serial number, because the program bundle must be reproducible.

import type { Component } from './component.ts';
import type { Inventory } from './inventory.ts';

const RULE = '='.repeat(80);

function noticeEntry({ name, version, license, copyright, sourceUrl }: Component): string {
  const title = [name, version, license && `(${license})`].filter(Boolean).join(' ');
  return [title, copyright, sourceUrl && `Source: ${sourceUrl}`].filter(Boolean).join('\n  ');
}

export function renderNotices({ program, components }: Inventory): string {
  const introduction = [
    `Third-party notices for ${program.name} ${program.version}`,
    '',
    `${program.name} is licensed under ${program.license} (see LICENSE). It contains the`,
    'following software, or is installed with it. Each section lists components,',
    'with the location of their source code, and then the terms that they share.',
  ].join('\n');
  const componentsByTerms = Map.groupBy(components, ({ texts }) => texts.join('\n\n'));
  const sections = [...componentsByTerms].map(([terms, covered]) => [RULE, ...covered.map(noticeEntry), RULE, '', terms].join('\n'));
  return `${[introduction, ...sections].join('\n\n')}\n`;
}

function sbomEntry({ name, version, purl, cpe, license, copyright, sourceUrl }: Component): object {
  const licenseChoice = license?.includes(' ') ? { expression: license } : { license: { id: license } };
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    cpe,
    licenses: license && [licenseChoice],
    copyright,
    externalReferences: sourceUrl && [{ type: 'vcs', url: sourceUrl }],
  };
}

export function renderSbom({ program, components, dependencies }: Inventory): string {
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { ...sbomEntry(program), type: 'application' } },
    components: components.map(sbomEntry),
    dependencies: [program, ...components].map(({ purl }) => ({ ref: purl, dependsOn: [...(dependencies.get(purl) ?? [])].sort() })),
  };
  return `${JSON.stringify(sbom, null, 2)}\n`;
}
