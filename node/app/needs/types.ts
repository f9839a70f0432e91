// What a scenario takes from the machine that runs it, beyond its bundle.

import type { ProgramNeed } from '../../api/machine-needs.ts';

export interface SourceRead {
  readonly kind: 'variable' | 'file' | 'program';
  /** Null if the name is computed, or if the environment is used as a whole. */
  readonly name: string | null;
  readonly offset: number;
}

export interface GroupNeeds {
  readonly group: string;
  readonly constraints: Readonly<Record<string, string>>;
  /** The programs that must be installed. */
  readonly programs: readonly ProgramNeed[];
  /** The position of the first command whose program only a run can tell. */
  readonly uncheckedCommand?: string;
  /** The programs that travel with the scenario, but run only on macOS. */
  readonly macPrograms: readonly string[];
  /** A name is null if the code computes it. `isSet` refers to this machine. */
  readonly variables: readonly { readonly name: string | null; readonly position: string; readonly isSet: boolean }[];
  readonly variableHint: (name: string) => string;
  /** The files of this machine that the code opens at run time. */
  readonly files: readonly { readonly name: string; readonly position: string }[];
}

export interface ScenarioNeeds {
  readonly groups: readonly GroupNeeds[];
  /** The targets' names that this machine's /etc/hosts defines. */
  readonly localHosts: readonly string[];
}
