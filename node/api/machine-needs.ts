// What an endpoint type takes from the machine that runs it. `launch`, `seed` and `validate` compare it with what other
// machines have (app/needs/).

import type { Problem } from '../base/errors.ts';
import type { ExternalProgram } from '../base/programs/known-programs.ts';

/** A relative path among its commands is a file that travels with the scenario, if that file exists. */
export interface ProgramNeed extends ExternalProgram {
  /** What is lost without it. Absent if the group cannot run at all. */
  readonly loss?: string;
  /** Set if a launch is refused when none of its machines has the program. The hint says how to proceed. */
  readonly refusal?: Pick<Problem, 'code' | 'hint'>;
}

/** The user's code that runs on the nodes, and inherits their environment. */
export interface UserCode {
  /** Relative to the scenario. */
  readonly paths: readonly string[];
  /** Set if it is a process of its own, which starts in the scenario's folder. */
  readonly command?: readonly string[];
  /** Whether the endpoint type sets this variable. */
  readonly isGiven?: (name: string) => boolean;
  /** Says how the code gets the scenario variable of this name. */
  readonly variableHint: (name: string) => string;
}

export interface MachineNeeds {
  readonly programs?: readonly ProgramNeed[];
  readonly code?: UserCode;
}
