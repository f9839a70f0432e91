// Generates text from sequences that are special to YAML, templates, URLs or shells.

import { fc } from '../fast-check.ts';

const specialSequences = [
  ...[
    '${',
    '$${',
    '${vars.x}',
    '${captured.x | url}',
    '$',
    '{',
    '}',
    '\n',
    '\r\n',
    ' \n',
    '\t',
    ': ',
    ' #',
    '- ',
    '---\n',
    '...',
    '|',
    '>',
    '*a',
  ],
  ...[
    '&b',
    '!x',
    '%',
    '%20',
    '%zz',
    '@',
    '`',
    "'",
    '"',
    '\\',
    '\\n',
    '^',
    '~',
    'null',
    'yes',
    '0471',
    '1e3',
    '<<',
    '?',
    '=',
    '+',
    ';',
    ',',
  ],
  ...['\u001b[2J', '\u0000', '\u0085', '\u00a0', '\u200b', '\u2028', '\u202e', '\ufeff', '\u3000', '\u201ca\u201d', 'é', '😀', '\ud800'],
];
export const anyText = fc
  .array(
    fc.oneof(
      { weight: 3, arbitrary: fc.constantFrom(...specialSequences) },
      { weight: 1, arbitrary: fc.string({ unit: 'binary', maxLength: 5 }) },
    ),
    {
      maxLength: 6,
    },
  )
  .map((parts) => parts.join(''));
