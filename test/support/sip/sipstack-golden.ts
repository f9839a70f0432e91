// Compares test scenarios with their golden transcripts. A transcript is an unindented title followed by its lines, and
// transcripts are separated by an empty line. The files are written by hand, so every change in the stack's behavior
// must be reviewed there.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Stories } from './sipstack-stories.ts';

export function testTranscripts(file: string, stories: Stories): void {
  const text = readFileSync(new URL(`../../golden/sip/${file}.txt`, import.meta.url), 'utf8');
  const expected = new Map(
    text
      .trimEnd()
      .split('\n\n')
      .map((story) => [story.slice(0, story.indexOf('\n')), story.slice(story.indexOf('\n') + 1)]),
  );
  describe(file, () => {
    it.each(Object.keys(stories))('%s', async (title) => {
      expect((await stories[title]?.())?.join('\n')).toBe(expected.get(title));
    });
    it('has exactly one transcript for each scenario', () => {
      expect([...expected.keys()]).toEqual(Object.keys(stories));
    });
  });
}
