// Finds the HTTP statuses that the source text of a check compares a response with, which declares them as intended.

const COMPARISON = /\bstatus\s*===?\s*(\d+)|\b(\d+)\s*===?\s*[\w.]*\bstatus\b|(?<!!)\[([\d,\s]+)\]\.includes\([\w.]*\bstatus\)/g;

/** Recognizes `r.status === 401`, `401 === r.status` and `[200, 401].includes(r.status)`. */
export function comparedStatusesIn(code: string): number[] {
  const lists = [...code.matchAll(COMPARISON)].map(([, right, left, list]) => right ?? left ?? list ?? '');
  return lists.flatMap((list) => list.split(',').map(Number));
}
