// Gives a fault plan the field names that `plan --json` has had since its release.

import type { Fault, FaultSchedule } from '../../plan/fault-types.ts';
import { isMapping } from '../../scenario/validate/schema.ts';

/** The fault types whose option `percentage` is printed as `share`. */
const TYPES_WITH_SHARE = ['cut', 'impairment', 'loss', 'proxy'];

function faultJson(fault: Fault): Fault {
  if (!TYPES_WITH_SHARE.includes(fault.type) || !isMapping(fault.options)) return fault;
  const { percentage, ...others } = fault.options;
  return { ...fault, options: { share: percentage, ...others } };
}

export function faultPlanJson({ faults, steadyWindowMs, ...others }: FaultSchedule): { faults: Fault[]; steadyOverMs: number } {
  return { faults: faults.map(faultJson), ...others, steadyOverMs: steadyWindowMs };
}
