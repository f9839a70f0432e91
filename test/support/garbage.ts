// Tells whether anything still keeps an object in memory.

import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export async function isRetained(reference: WeakRef<object>): Promise<boolean> {
  // A weak reference holds its target until the current task ends.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return reference.deref() !== undefined;
}
