// Counts the runs that a test file accepted although an overloaded generator tainted them. A busy test machine causes some,
// but a growing number is a sign of a slower generator. accepted-taints-setup.ts reports the count.

const runs = new Set<string>();

/** A test may check one run several times, which counts once. */
export function noteAcceptedTaint(runId: string): void {
  runs.add(runId);
}

/** Returns the count since the previous call. */
export function takeAcceptedTaints(): number {
  const count = runs.size;
  runs.clear();
  return count;
}
