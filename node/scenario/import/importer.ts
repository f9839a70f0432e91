// The interface of an importer, which converts another tool's output (a browser's HAR file, curl commands, SIPp XML) to
// a scenario. It takes text and returns text, with notes on what it could not convert; the caller handles all I/O. To
// add one, create a file in this folder and list it in import-scenario.ts.

import type { Result } from '../../base/errors.ts';
import { fail } from '../../base/errors.ts';
import { truncatedList } from '../../stats/units.ts';

export interface ImportSource {
  /** The path of this file relative to the new scenario, with `/` separators. */
  readonly name: string;
  readonly text: string;
  /** Files in the same folder that may be related, named in the same way. The beginning of a long file is sufficient. */
  readonly beside?: readonly { readonly name: string; readonly text: string }[];
}

export interface ImportOptions {
  /** Parts of a recording to include that are omitted by default: `static` for images, styles and scripts, or other host names. */
  readonly keep?: readonly string[];
}

export interface ImportedScenario {
  /** YAML that is valid without changes, given the `secrets`. */
  readonly text: string;
  /** The recorded values of the secret variables, which are not in `text`. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** One sentence for each item that was omitted, guessed or must still be filled in, most important first. */
  readonly notes: readonly string[];
  /** True if the scenario refers to the source file, which must then stay at the path in `name`. */
  readonly needsSource: boolean;
}

export interface Importer {
  /** A description for users, such as "a HAR file". */
  readonly about: string;
  /** Detects the format by content. The file name is at most a hint. */
  readonly recognizes: (source: ImportSource) => boolean;
  readonly read: (source: ImportSource, options: ImportOptions) => Result<ImportedScenario>;
}

export const importError = (message: string, hint: string, file?: string): ReturnType<typeof fail> =>
  fail({ code: 'QUILT_IMPORT', file, message, hint });

/** Keeps a list in a note readable. */
export const formatShortList = (items: readonly string[], shownMax = 3): string => truncatedList([...new Set(items)], shownMax);
