// Validates the top-level `setup:` and `teardown:` lists. Each becomes the behavior of one `http` endpoint that makes its
// calls once, so it has all the steps and checks of a journey.

import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { Hook } from '../../plan/plan-types.ts';
import type { HookCalls } from '../../plan/scenario-types.ts';
import { scalarSections } from '../schema.ts';
import { checkBehavior, type GroupCheckContext, kindOfGroup } from './groups.ts';
import { setupCaptures } from './names-at.ts';
import { checkValue, type KeyPath, mappingOf, type ValidationContext } from './schema.ts';

const SHARED_OPTIONS = { repeat: 1, cookies: true, retryDelay: '0s' };
const OPTIONS: Readonly<Record<Hook, object>> = {
  setup: { ...SHARED_OPTIONS, onFailure: 'leave' },
  // A teardown may be repeated after the loss of a node, when what it removes is already gone.
  teardown: { ...SHARED_OPTIONS, onFailure: 'continue', expect: ['2xx', '3xx', 404, 410] },
};

/** Returns undefined if the section is missing or invalid. */
export function checkHook(validation: ValidationContext, hook: Hook, raw: unknown, context: GroupCheckContext): HookCalls | undefined {
  if (checkValue(validation, scalarSections[hook], raw ?? undefined, [hook]) === undefined) return undefined;
  const kind = kindOfGroup('http', [hook], context, validation.findings);
  if (kind === null) return undefined;
  const rawOptions = { ...(Array.isArray(raw) ? { requests: raw } : mappingOf(raw)), ...OPTIONS[hook] };
  const asWritten = (path: KeyPath): KeyPath => [hook, ...path.slice(Array.isArray(raw) ? 1 : 0)];
  const inner: ValidationContext = { findings: [], warnings: [], isFromVariable: (path) => validation.isFromVariable(asWritten(path)) };
  const options = checkValue(inner, kind.options, rawOptions, []);
  if (options !== undefined) checkBehavior({ kind, options }, { raw: rawOptions, options, path: [] }, context, inner);
  const located = (finding: ScenarioFinding): ScenarioFinding => ({ ...finding, path: asWritten(finding.path) });
  validation.findings.push(...inner.findings.map(located));
  validation.warnings.push(...inner.warnings.map(located));
  if (options === undefined) return undefined;
  return { behavior: options, targets: kind.targets(options), captures: setupCaptures(raw) };
}
