// Checks that the store works on this machine by opening a database, writing a value and reading it back. `level` ships
// a prebuilt native addon for common platforms and fails on import elsewhere, so it is imported inside the probe.

/** Returns the error message, or undefined if the store works. The caller creates and removes the folder. */
export async function probeStore(folder: string): Promise<string | undefined> {
  try {
    // In the split bundle, a CommonJS package that is imported dynamically has only its default export.
    const { Level } = (await import('level')).default;
    const database = new Level<string, string>(folder);
    try {
      await database.put('probe', 'kept', { sync: true });
      const value = await database.get('probe');
      return value === 'kept' ? undefined : `read back ${String(value)}`;
    } finally {
      await database.close();
    }
  } catch (error) {
    return error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error);
  }
}
