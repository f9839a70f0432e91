// The descriptive part of EndpointType (node/api/endpoint.ts) that validation needs, and the file access that
// validation is given. The members are declared as methods so that a registry of types with different options is
// assignable.

import type { ZodType } from 'zod';
import type { CommandLine, OwnTest, ValidationEnvironment } from '../api/endpoint.ts';
import type { DerivedFiles } from '../api/user-code.ts';
import { fail, type Problem, type Result } from '../base/errors.ts';
import type { ClientFaultKind, ExpectedUse, HeldConnections, Pacing } from '../plan/scenario-types.ts';
import type { MetricDeclaration } from '../stats/stats-types.ts';

export interface EndpointKind {
  readonly type: string;
  /** Set if `type` names a plug-in, whose resolved options are a PluginBehavior. */
  readonly isPlugin?: true;
  readonly options: ZodType;
  // biome-ignore lint/suspicious/noExplicitAny: every type has options of its own, which come out of its own schema above.
  check?(options: any, environment: ValidationEnvironment): Problem[];
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  resolve?(options: any, environment: ValidationEnvironment & DerivedFiles): Result<unknown>;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  warnings?(options: any, rawOptions: unknown, environment: ValidationEnvironment): Problem[];
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  commandLine?(options: any): CommandLine;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  targets(options: any): readonly string[];
  readonly metrics: readonly MetricDeclaration[];
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  metricsOf?(options: any): readonly MetricDeclaration[];
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  tagValues?(options: any): Readonly<Record<string, readonly string[]>>;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  ownTest?(options: any): OwnTest;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  hasSetupOrTeardown?(options: any): boolean;
  readonly names?: readonly string[];
  readonly clientFaults?: readonly ClientFaultKind[];
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  harmlessWaitMs?(options: any): number;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  pacing?(options: any): Pacing;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  arrivalStayMs?(options: any): number | undefined;
  readonly iterates?: boolean;
  readonly sendsTraceContext?: boolean;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  costMillicores(options: any): number;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  expectedUse?(options: any, isArrival: boolean): ExpectedUse | undefined;
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  connections?(options: any): HeldConnections;
  /** Returns the key of an option that only a client can have, because it needs a script or a plug-in. */
  // biome-ignore lint/suspicious/noExplicitAny: each type has its own options
  clientOnlyKey?(options: any): string | undefined;
  /** By name, the `type` and the unchecked behavior of each client (protocols/clients/types.ts), as under `clients:`. */
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  clients?(options: any): Readonly<Record<string, Readonly<Record<string, unknown>>>> | undefined;
}

/** Paths are relative to the scenario file. */
export interface ScenarioFiles extends ValidationEnvironment {
  /** Returns the absolute path without symbolic links, or undefined if nothing exists there. A bundle has no links, and omits it. */
  realPath?(path: string): string | undefined;
  /** Returns the size in bytes, or undefined if nothing exists there. */
  sizeOf?(path: string): number | undefined;
}

export const NO_FILES: ScenarioFiles = {
  read: (path) => fail({ code: 'QUILT_FILE', message: `file ${path} does not exist` }),
  fileExists: () => false,
  commandExists: () => false,
};
