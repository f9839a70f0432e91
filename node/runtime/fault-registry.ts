// The fault types that this build has: whatever files lie in node/faults (registry-scan.ts). A file is named after its
// type, so no two can claim one; a file that exports something else is a programmer's error.

import type { FaultRegistry, FaultType } from '../faults/fault.ts';
import { type ScannedModule, scan } from './registry-scan.ts';

let loaded: Promise<FaultRegistry> | null = null;

/** Scans once a process. */
export function loadFaultTypes(): Promise<FaultRegistry> {
  loaded ??= scan('faults').then((modules) => new Map(modules.map(entryOf)));
  return loaded;
}

function entryOf({ file, module }: ScannedModule): [string, FaultType] {
  const { faultType } = module as { faultType?: FaultType };
  const name = file.replace(/(\/index)?\.ts$/, '');
  if (faultType?.type !== name) throw new Error(`node/faults/${file} must export a \`faultType\` whose type is '${name}'`);
  return [name, faultType];
}
