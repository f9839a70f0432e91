// Identifies the running kernel. The ID changes with each boot, and a machine shares it with its containers.

import { readFileSync } from 'node:fs';

/** Returns an empty string on systems other than Linux. */
export function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return '';
  }
}
