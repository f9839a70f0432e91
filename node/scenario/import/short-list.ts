// Shortens the lists in an importer's notes, so that each note stays readable.

export function formatShortList(items: readonly string[], shownMax = 3): string {
  const distinct = [...new Set(items)];
  return distinct.length <= shownMax
    ? distinct.join(', ')
    : `${distinct.slice(0, shownMax).join(', ')} and ${distinct.length - shownMax} more`;
}
