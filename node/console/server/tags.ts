// Converts the tags of a run between the API request and command-line arguments.

import { flagValues } from './flag-values.ts';

type Tags = Readonly<Record<string, string>>;

export const tagArgs = (tags: Tags = {}): string[] => Object.entries(tags).flatMap(([name, value]) => ['--tag', `${name}=${value}`]);

export function parseTagArgs(args: readonly string[]): Tags {
  const texts = flagValues(args, '--tag');
  return Object.fromEntries(texts.map((text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)]));
}
