// "Did you mean" suggestions by case-insensitive edit distance. The metric is optimal string alignment: Levenshtein
// (1966), with a transposition of adjacent characters counted as one edit (Damerau 1964).

/**
 * Returns the number of edits (insertion, deletion, substitution, transposition) between two strings. Inputs are
 * truncated to 64 characters.
 */
export function editDistance(left: string, right: string): number {
  const a = left.slice(0, 64);
  const b = right.slice(0, 64);
  const rows: number[][] = [Array.from({ length: b.length + 1 }, (_, index) => index)];
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    const above = rows[row - 1]!;
    for (let column = 1; column <= b.length; column++) {
      const isSame = a[row - 1] === b[column - 1];
      let distance = Math.min(above[column - 1]! + (isSame ? 0 : 1), above[column]! + 1, current[column - 1]! + 1);
      const isSwap = row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      if (isSwap) distance = Math.min(distance, rows[row - 2]![column - 2]! + 1);
      current.push(distance);
    }
    rows.push(current);
  }
  return rows[a.length]![b.length]!;
}

/** Returns the closest known word if it is close enough to be a typo (a third of its letters), otherwise null. */
export function nearest(word: string, known: readonly string[]): string | null {
  let best: string | null = null;
  let bestDistance = Number.POSITIVE_INFINITY;
  for (const candidate of known) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best !== null && bestDistance <= Math.max(1, Math.floor(Math.max(word.length, best.length) / 3)) ? best : null;
}

/** Returns a hint for an unknown word: the likely intended word, or up to twelve known ones. */
export function suggestion(word: string, known: readonly string[]): string {
  const closest = nearest(word, known);
  if (closest !== null) return `did you mean ${closest}?`;
  if (known.length === 0) return 'none are defined';
  const shown = known.slice(0, 12).join(', ');
  return `known: ${shown}${known.length > 12 ? `, and ${known.length - 12} more` : ''}`;
}
