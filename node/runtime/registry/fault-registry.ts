// Registry of the fault types in node/faults/types (see api/registry-scan.ts). Each file is named after its type, so
// types are unique. A file that exports a different type is a programming error.

import { type ScannedModule, scan } from '../../api/registry-scan.ts';
import type { FaultRegistry, FaultType } from '../../faults/fault.ts';

let cachedRegistry: Promise<FaultRegistry> | null = null;

/** Scans once per process. */
export function loadFaultTypes(): Promise<FaultRegistry> {
  cachedRegistry ??= scan('faults').then((modules) => new Map(modules.map(entryOf)));
  return cachedRegistry;
}

function entryOf({ file, module }: ScannedModule): [string, FaultType] {
  const { faultType } = module as { faultType?: FaultType };
  const name = file.replace(/(\/index)?\.ts$/, '');
  if (faultType?.type !== name) throw new Error(`node/faults/types/${file} must export a \`faultType\` whose type is '${name}'`);
  return [name, faultType];
}
