// Adapts a fault plug-in (api/plugin.ts) to the interface of a fault type. The plug-in's results are verified, because
// the journal must hold only changes that a watchdog can undo.

import * as z from 'zod';
import type { FaultPlugin, FaultScope } from '../api/plugin.ts';
import { contractViolations } from '../api/plugin-exports.ts';
import { ok } from '../base/errors.ts';
import { absolutePathSchema, regexSchema } from '../plan/option-schemas.ts';
import type { HostFaultType } from './fault.ts';
import { realFolderOf } from './scout/fault-targets.ts';
import { faultRejection } from './scout/process-selection.ts';

const command = z.strictObject({ run: z.array(z.string()).min(1), input: z.string().optional() });

const changesSchema = z
  .array(
    z.strictObject({
      what: z.string().min(1),
      make: z.array(command).min(1),
      undo: z.array(command).min(1),
      isGone: command.extend({ lacks: z.string().optional() }),
      hits: command.extend({ pattern: regexSchema }).optional(),
    }),
  )
  .min(1);

const scopeSchema = z.strictObject({
  ports: z.array(z.int().min(1).max(65_535)).optional(),
  peers: z.array(z.string()).optional(),
  paths: z.array(absolutePathSchema).optional(),
});

function verified<T>(contract: z.ZodType, value: T, subject: string): T {
  const violations = contractViolations(contract, value, subject);
  if (violations.length > 0) throw new Error(violations.join('; '));
  return value;
}

/** Stands for a plug-in in a process that has not loaded it. It accepts any options, has no known scope, and cannot be applied. */
export const uninspectedFaultType = (type: string): HostFaultType<unknown> => ({
  type,
  actor: 'scout',
  summary: 'a plug-in',
  options: z.unknown(),
  example: {},
  hitUnit: null,
  describe: () => type,
  scope: () => ({}),
  changes: async () => faultRejection(`the plug-in ${type} is not loaded`, 'add it to plugins in scout.yaml'),
});

export function faultTypeOfPlugin(plugin: FaultPlugin): HostFaultType<unknown> {
  const { type, summary, example, hitUnit = null } = plugin;
  const scope = (options: unknown): FaultScope => verified(scopeSchema, plugin.scope(options), 'faultType.scope()');
  return {
    type,
    actor: 'scout',
    summary,
    options: plugin.options as z.ZodType,
    example,
    hitUnit,
    describe: (options) => verified(z.string().min(1).max(200), plugin.describe(options), 'faultType.describe()'),
    scope,
    async changes(options, context) {
      const { host, tag, forMs } = context;
      for (const path of scope(options).paths ?? []) {
        const folder = realFolderOf(path, context);
        if (!folder.ok) return folder;
      }
      const changes = await plugin.changes(options, { tag, forMs, query: (run) => host.query(run) });
      // Two faults must not change the same object, because the first undo would end both.
      return ok(
        verified(changesSchema, changes, 'faultType.changes()').map((change) => ({
          ...change,
          holds: change.what,
          isRemoved: change.isGone,
        })),
      );
    },
  };
}
