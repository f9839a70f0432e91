// Detects values that a program corrupted while exporting a table. They are still sent unchanged, but the user is
// warned, because a target that rejects 4.91711E+11 would look broken.

import type { Problem } from '../../base/errors.ts';
import { MASK } from '../../base/secrets.ts';
import type { TextGrid } from './csv.ts';

/** Only the first rows are examined, because the same program saved all of them. */
const ROWS_MAX = 10_000;
const CELLS_MAX = 1_000_000;
/** Longer values are free text and are not examined. */
const LENGTH_MAX = 200;
const SHOWN_MAX = 40;

interface CorruptionKind {
  readonly pattern: RegExp;
  readonly message: (value: string) => string;
  readonly hint: string;
}

const KINDS: readonly CorruptionKind[] = [
  {
    pattern: /^[+-]?\d[.,]\d+E\+?\d+$/i,
    message: (value) => `${value} has lost digits: spreadsheets save long numbers as they display them`,
    hint: 'format the column as 0 or as text, and save again',
  },
  {
    // Error values in English and German, and the #### of a column that was too narrow.
    pattern: /^#(N\/A|NV|(REF|BEZUG|VALUE|WERT|DIV\/0|NUM|ZAHL|NULL|SPILL|CALC)!|NAME\?|#{2,})$/,
    message: (value) => `${value} is a spreadsheet error value`,
    hint: 'correct the cell, or remove the row',
  },
  {
    pattern: /^(\\N|NULL|\[NULL\]|<null>|nan|NaN|None|undefined)$/,
    message: (value) => `${value} is read as literal text`,
    hint: 'leave the field empty if it has no value',
  },
  {
    pattern: /^'[+=@\d-][^']*$/,
    message: (value) => `the apostrophe in ${value} is part of the value`,
    hint: 'remove it if it was only meant for a spreadsheet',
  },
  {
    pattern: /^\d{5,}\.0$/,
    message: (value) => `${value} was treated as a number by the program that saved it`,
    hint: 'save the column as text to avoid the .0 and keep leading zeros',
  },
  {
    // UTF-8 that was decoded as Latin-1, or letters that an encoding could not represent.
    pattern: /[\u00c2-\u00c5][\u0080-\u00bf]|\u00e2\u20ac|\ufffd|^[\p{L}? -]*\p{L}\?\p{Ll}[\p{L}? -]*$/u,
    message: (value) => `'${value}' was corrupted by an earlier encoding conversion`,
    hint: 'export it again as UTF-8',
  },
  {
    pattern: /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/,
    message: (value) => `'${value}' contains invisible characters`,
    hint: 'retype the value',
  },
];

/** Reports the first cell of each kind. */
export function findSuspiciousCells(
  columns: readonly string[],
  isSecret: (column: string) => boolean,
  { height, cell, lineOf }: Pick<TextGrid, 'height' | 'cell' | 'lineOf'>,
): Omit<Problem, 'file'>[] {
  const notes: Omit<Problem, 'file'>[] = [];
  const unreportedKinds = new Set(KINDS);
  for (let row = 0; row < Math.min(height, ROWS_MAX, CELLS_MAX / columns.length) && unreportedKinds.size > 0; row++) {
    const values = columns.map((_, column) => cell(row, column, 4 * LENGTH_MAX));
    if (values.length > 1 && values.every((value, column) => value === columns[column])) {
      const message = 'the header is repeated here, and is read as a data row';
      return [
        ...notes,
        { code: 'QUILT_DATA_ODD', line: lineOf(row), column: 1, message, hint: 'remove the repeated headers of concatenated files' },
      ];
    }
    values.forEach((value, column) => {
      for (const kind of unreportedKinds) {
        if (value.length > LENGTH_MAX || !kind.pattern.test(value)) continue;
        unreportedKinds.delete(kind);
        const message = `${columns[column]}: ${kind.message(isSecret(columns[column] ?? '') ? MASK : value.slice(0, SHOWN_MAX))}`;
        notes.push({ code: 'QUILT_DATA_ODD', line: lineOf(row), column: 1, message, hint: kind.hint });
        break;
      }
    });
  }
  return notes;
}
