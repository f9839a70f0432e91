// Tests files as users save them. Every variant of a file kind must be read like the plain form, or be rejected with
// the cause and a hint.

import { describe, expect, it } from 'vitest';
import { FILE_KINDS, type FileKind } from './file-kinds.ts';
import { csvText, type Samples, VARIANTS } from './file-variants.ts';

interface SavedVariant {
  readonly how: string;
  readonly bytes: Uint8Array;
}

function variantsOfType<Nature extends keyof Samples>(contentType: Nature, { samples }: FileKind): SavedVariant[] {
  const sample = samples[contentType];
  if (sample === undefined) return [];
  return Object.entries(VARIANTS[contentType]).map(([how, save]) => ({ how, bytes: save(sample) }));
}

const variantsOf = (kind: FileKind): SavedVariant[] =>
  (Object.keys(VARIANTS) as (keyof Samples)[]).flatMap((contentType) => variantsOfType(contentType, kind));

/** Returns the plain form: unmodified text, or the first variant of a binary format. */
function plainBytesOf(kind: FileKind): Uint8Array {
  const { text, csv } = kind.samples;
  if (text !== undefined) return Buffer.from(text);
  return csv === undefined ? (variantsOf(kind)[0] as SavedVariant).bytes : Buffer.from(csvText(csv));
}

describe.each(FILE_KINDS)('$name', (kind) => {
  it.each(variantsOf(kind))('$how', async ({ how, bytes }) => {
    const cause = kind.refused?.[how];
    if (cause === undefined) expect(await kind.read(bytes)).toEqual(await kind.read(plainBytesOf(kind)));
    else await expect(async () => kind.read(bytes)).rejects.toThrow(cause);
  });
});
