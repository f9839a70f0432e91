// Identifies the running kernel. The ID changes with each boot, and a machine shares it with its containers.

import { readFileSync } from 'node:fs';
import { tryOr } from '../errors.ts';

/** Returns an empty string on systems other than Linux. */
export const bootId = (): string => tryOr('', () => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
