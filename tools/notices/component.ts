// Describes one piece of third-party software, and reads that description from an installed npm package.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Component {
  readonly name: string;
  /** Absent if a prebuilt binary does not reveal it. */
  readonly version?: string;
  /** The package URL, which identifies the component to scanners. */
  readonly purl: string;
  /** The identifier under which the NVD lists software that is not on npm. */
  readonly cpe?: string;
  /** An SPDX expression. Absent if the notices of the enclosing package cover the component. */
  readonly license?: string;
  readonly sourceUrl?: string;
  readonly copyright?: string;
  /** The license texts and notices to reproduce. */
  readonly texts: readonly string[];
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
  readonly repository?: string | { readonly url: string };
}

/** Licenses that allow distribution within an Apache-2.0 program. Any other fails the build, so that someone reads it. */
const ACCEPTED_LICENSES = ['0BSD', 'Apache-2.0', 'BlueOak-1.0.0', 'BSD-2-Clause', 'BSD-3-Clause', 'ISC', 'MIT', 'MPL-2.0'];

const LICENSE_FILE = /^(licen[cs]e|copying)/i;
const NOTICE_FILE = /^(notice|third-?party)/i;

export const npmPurl = (name: string, version: string): string => `pkg:npm/${name.replace('@', '%40')}@${version}`;

export const readText = (...path: string[]): string =>
  readFileSync(join(...path), 'utf8')
    .replaceAll('\r\n', '\n')
    .trimEnd();

/** Returns the terms of a license, for a component that names it without including it. */
export function standardText(licenseId: string): string {
  const path = join(import.meta.dirname, licenseId === 'Apache-2.0' ? '../../LICENSE' : `licenses/${licenseId}.txt`);
  if (!existsSync(path)) throw new Error(`a package names the license ${licenseId} without its text: add ${path}`);
  return readText(path).replace(/(?<=END OF TERMS AND CONDITIONS).*/s, '');
}

/** Expands the short forms that npm allows for a repository. */
function sourceUrlOf(repository: NonNullable<Manifest['repository']>): string {
  const address = typeof repository === 'string' ? repository : repository.url;
  return address
    .replace(/^(github:|git@github\.com:|(?=[\w-]+\/))/, 'https://github.com/')
    .replace(/^[\w+]+:\/\/(git@)?/, 'https://')
    .replace(/\.git$/, '');
}

/** Throws if the package's license is missing or not accepted. */
export function readPackage(folder: string): Component {
  const { name, version, author, repository, license: declared = 'none' } = JSON.parse(readText(folder, 'package.json')) as Manifest;
  const license = declared.replace('MPL 2.0', 'MPL-2.0');
  const licenseIds = license.replace(/[()]/g, '').split(/ (?:AND|OR) /);
  if (!licenseIds.every((id) => ACCEPTED_LICENSES.includes(id)))
    throw new Error(`${name} has the license "${license}": replace the package, or add the license to ACCEPTED_LICENSES`);

  const files = readdirSync(folder).sort();
  const textsOf = (pattern: RegExp): string[] => files.filter((file) => pattern.test(file)).map((file) => readText(folder, file));
  const ownTexts = textsOf(LICENSE_FILE);
  const hasOwnText = ownTexts.length > 0;
  const authorName = typeof author === 'string' ? author.replace(/\s*[<(].*/, '') : author?.name;
  return {
    name,
    version,
    purl: npmPurl(name, version),
    license,
    ...(repository === undefined ? {} : { sourceUrl: sourceUrlOf(repository) }),
    ...(hasOwnText ? {} : { copyright: `Copyright ${authorName || `the authors of ${name}`}` }),
    texts: [...(hasOwnText ? ownTexts : licenseIds.map(standardText)), ...textsOf(NOTICE_FILE)],
  };
}
