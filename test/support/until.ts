// Polls a predicate until it holds, and fails with its description after a timeout. The timeout only detects a broken
// program; no test depends on the speed of the machine.

/** Polling backs off, so that quick changes are seen quickly and slow operations are not slowed down. */
const STEP_MS_FIRST = 10;
const STEP_MS_MAX = 100;

export async function until(description: string, predicate: () => boolean | Promise<boolean>, timeoutMs = 20_000): Promise<void> {
  let stepMs = STEP_MS_FIRST;
  for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += stepMs) {
    if (await predicate()) return;
    await new Promise((resolve) => setTimeout(resolve, stepMs));
    stepMs = Math.min(STEP_MS_MAX, stepMs * 1.3);
  }
  throw new Error(`gave up after ${timeoutMs} ms waiting until ${description}`);
}
