// Detects which tool a file comes from and converts it to a scenario. It also explains what to do when another tool's
// file is passed as a scenario.

import type { Problem, Result } from '../../base/errors.ts';
import { curl } from './curl.ts';
import { har } from './har.ts';
import { type ImportedScenario, type Importer, type ImportOptions, type ImportSource, importError } from './importer.ts';
import { detectOtherTool, type OtherTool } from './other-tools.ts';
import { sipp } from './sipp.ts';

/** The first importer that recognizes a file reads it. */
const IMPORTERS: readonly Importer[] = [har, sipp, curl];

/** A HAR file can contain arbitrary text, which might look like another tool's format. */
const unsupportedToolOf = (source: ImportSource): OtherTool | null => (har.recognizes(source) ? null : detectOtherTool(source.text));

export function importScenario(source: ImportSource, options: ImportOptions = {}): Result<ImportedScenario> {
  const otherTool = unsupportedToolOf(source);
  const importer = otherTool === null ? IMPORTERS.find(({ recognizes }) => recognizes(source)) : undefined;
  if (importer !== undefined) return importer.read(source, options);
  const supported = IMPORTERS.map(({ about }) => about).join(', ');
  const message = otherTool === null ? 'is not in a recognized format' : `is ${otherTool.about}, which cannot be imported`;
  return importError(message, otherTool?.hint ?? `supported formats: ${supported}`, source.name);
}

/** Any text can mention curl, so the file must begin with the command. */
const BEGINS_WITH_CURL = /^\s*(#[^\n]*\n\s*)*(\$ )?curl(\.exe)?\s/;

/** Returns an error if the file belongs to another tool, or null if it is not recognized. */
export function foreignFileProblem(source: ImportSource): Problem | null {
  const { name, text } = source;
  const problem = (about: string, hint: string): Problem => ({
    code: 'QUILT_IMPORT',
    file: name,
    message: `is ${about}, not a scenario`,
    hint,
  });
  const otherTool = unsupportedToolOf(source);
  if (otherTool !== null) return problem(otherTool.about, otherTool.hint);
  const importer = IMPORTERS.find((candidate) => candidate.recognizes(source) && (candidate !== curl || BEGINS_WITH_CURL.test(text)));
  if (importer === undefined) return null;
  const about = importer === curl ? 'a file of curl commands' : importer === sipp ? 'a SIPp scenario' : importer.about;
  return problem(about, `convert it with quilt-swarm new --from ${name}`);
}
