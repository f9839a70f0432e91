// Values that some program spoilt on their way into a table. They are texts like others, and go out as they stand: a
// person has to know, because a target that refuses 4.91711E+11 looks broken.

import type { Problem } from '../node/base/errors.ts';
import type { Rows } from '../node/plan/scenario-types.ts';

/** What is looked at: a million rows were all saved by the same program. */
const ROWS_MAX = 10_000;
/** Longer ones are texts of their own, and not worth the time. */
const LENGTH_MAX = 200;
const SHOWN_MAX = 40;

interface Kind {
  readonly isOdd: RegExp;
  readonly message: (value: string) => string;
  readonly hint: string;
}

const KINDS: readonly Kind[] = [
  {
    isOdd: /^[+-]?\d[.,]\d+E\+?\d+$/i,
    message: (value) => `${value} has lost digits: spreadsheets save long numbers as they show them`,
    hint: 'give the column the format 0 or text, and save again',
  },
  {
    // English and German; and a column that was too narrow.
    isOdd: /^#(N\/A|NV|(REF|BEZUG|VALUE|WERT|DIV\/0|NUM|ZAHL|NULL|SPILL|CALC)!|NAME\?|#{2,})$/,
    message: (value) => `${value} is what a spreadsheet shows for a value that it does not have`,
    hint: 'correct the cell, or take the row out',
  },
  {
    isOdd: /^(\\N|NULL|\[NULL\]|<null>|nan|NaN|None|undefined)$/,
    message: (value) => `${value} is a text like others`,
    hint: 'leave the field empty if it means that there is nothing',
  },
  {
    isOdd: /^'[+=@\d-][^']*$/,
    message: (value) => `the apostrophe of ${value} is a part of it`,
    hint: 'take it out if it was for a spreadsheet',
  },
  {
    isOdd: /^\d{5,}\.0$/,
    message: (value) => `${value} was a number to the program that saved it`,
    hint: 'save the column as text, and it has neither .0 nor lost zeros',
  },
  {
    // UTF-8 that was read as Latin; letters that an encoding did not have.
    isOdd: /[\u00c2-\u00c5][\u0080-\u00bf]|\u00e2\u20ac|\ufffd|^[\p{L}? -]*\p{L}\?\p{Ll}[\p{L}? -]*$/u,
    message: (value) => `'${value}' was spoilt by an encoding before it came here`,
    hint: 'export it again as UTF-8',
  },
  {
    isOdd: /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/,
    message: (value) => `'${value}' contains invisible characters`,
    hint: 'retype the value',
  },
];

/** The first of each kind; `lineOf` a row's place in the file. */
export function oddCells(columns: readonly string[], rows: Rows, lineOf: (row: number) => number): Omit<Problem, 'file'>[] {
  const notes: Omit<Problem, 'file'>[] = [];
  const missing = new Set(KINDS);
  for (let row = 0; row < Math.min(rows.length, ROWS_MAX) && missing.size > 0; row++) {
    const values = rows.at(row)!;
    if (values.length > 1 && values.every((value, column) => value === columns[column])) {
      const message = 'the names of the columns are here again, and are read as a row like the others';
      return [
        ...notes,
        { code: 'QUILT_DATA_ODD', line: lineOf(row), column: 1, message, hint: 'take them out where files were put together' },
      ];
    }
    values.forEach((value, column) => {
      for (const kind of missing) {
        if (value.length > LENGTH_MAX || !kind.isOdd.test(value)) continue;
        missing.delete(kind);
        const message = `${columns[column]}: ${kind.message(value.slice(0, SHOWN_MAX))}`;
        notes.push({ code: 'QUILT_DATA_ODD', line: lineOf(row), column: 1, message, hint: kind.hint });
        break;
      }
    });
  }
  return notes;
}
