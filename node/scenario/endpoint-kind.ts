// The descriptive part of EndpointType (node/api/endpoint.ts) that validation needs, and the file access that
// validation is given.

import type { EndpointType, ValidationEnvironment } from '../api/endpoint.ts';
import { fail } from '../base/errors.ts';

// biome-ignore lint/suspicious/noExplicitAny: every type has options of its own, which come out of its own schema.
type AnyOptions = any;

export interface EndpointKind extends Omit<EndpointType<AnyOptions>, 'summary' | 'prepare'> {
  /** Set if `type` names a plug-in, whose resolved options are a PluginBehavior. */
  readonly isPlugin?: true;
  /** By name, the `type` and the unchecked behavior of each client (protocols/clients/types.ts), as under `clients:`. */
  clients?(options: AnyOptions): Readonly<Record<string, Readonly<Record<string, unknown>>>> | undefined;
}

/** An endpoint type with its options as parsed by its schema. */
export interface ParsedBehavior {
  readonly kind: EndpointKind;
  readonly options: unknown;
  /** Absent if it has none. */
  readonly clients?: readonly (ParsedBehavior & { readonly name: string })[];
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
