// Checks a request against the project's organization policies and the user's permissions, because GCE has no dry run.
// The answers come from two other APIs, which may be disabled or closed to the user. Such a check is skipped with a note.

import type { CloudError, CloudLaunchRequest, CloudResult } from '../../cloud.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import type { GceCallOptions } from './compute-api.ts';
import type { GceContext } from './context.ts';
import { CONSTRAINT_REMEDIES } from './errors.ts';
import { gceImageOf, hasSecureBoot } from './instance.ts';

/** A rule of an effective policy (Organization Policy API v2), whose conditions Google has already evaluated. */
export interface PolicyRule {
  readonly enforce?: boolean;
  readonly allowAll?: boolean;
  readonly denyAll?: boolean;
  readonly values?: { readonly allowedValues?: readonly string[]; readonly deniedValues?: readonly string[] };
}

/** A subtree (`under:`) or a group (`in:`) is not expanded, so it may contain the value. */
function forbids(rules: readonly PolicyRule[], value: string): boolean {
  const listed = (list: 'allowedValues' | 'deniedValues'): string[] =>
    rules.flatMap(({ values }) => values?.[list] ?? []).map((each) => each.replace(/^is:/, ''));
  if (rules.some(({ enforce, denyAll }) => enforce || denyAll) || listed('deniedValues').includes(value)) return true;
  const allowed = listed('allowedValues');
  if (allowed.length === 0 || rules.some(({ allowAll }) => allowAll)) return false;
  return !allowed.some((each) => each === value || /^(under|in):/.test(each));
}

/** Returns the constraints that could forbid the request. No list can contain a new instance, whose name has the run ID. */
function constraintsOn(request: CloudLaunchRequest) {
  const [machineType = ''] = request.machineTypes;
  const imageProject = gceImageOf(request.image, machineType).split('/', 2).join('/');
  return [
    { name: 'compute.vmExternalIpAccess', applies: request.address !== 'none', value: '', subject: 'public addresses' },
    {
      name: 'compute.requireShieldedVm',
      applies: !hasSecureBoot(request, machineType),
      value: '',
      subject: 'instances without Secure Boot',
    },
    { name: 'compute.trustedImageProjects', applies: true, value: imageProject, subject: `the images of ${imageProject}` },
  ].filter(({ applies }) => applies);
}

/** Every launch needs these in its own project, also with a Shared VPC. */
const ESSENTIAL_PERMISSIONS = ['compute.instances.create', 'compute.instances.delete', 'compute.disks.create'];

export type GcePolicyCheck = (request: CloudLaunchRequest) => Promise<CloudError[]>;

export function createGcePolicyCheck({ api, project, projectPath }: GceContext, printNote: PrintNote): GcePolicyCheck {
  const responses = new Map<string, Promise<CloudResult<unknown>>>();
  const skipped = new Set<string>();
  async function read<T>(subject: string, options: Omit<GceCallOptions, 'action'>): Promise<T | null> {
    const pending = responses.getOrInsertComputed(options.path, () => api.call({ ...options, action: `${subject} were not checked` }));
    const response = await pending;
    if (response.ok) return response.value as T;
    if (!skipped.has(subject)) printNote(`${response.error.message} (the launch continues; see docs/operate/launch-checks.md)`);
    skipped.add(subject);
    return null;
  }
  /** A role with a condition on instance names does not show at the project, so a missing permission is no certain failure. */
  async function noteMissingPermissions(): Promise<void> {
    const granted = await read<{ readonly permissions?: readonly string[] }>('your permissions', {
      advisoryService: 'cloudresourcemanager',
      method: 'POST',
      path: `v1/${projectPath}:testIamPermissions`,
      body: { permissions: ESSENTIAL_PERMISSIONS },
    });
    const missing = ESSENTIAL_PERMISSIONS.filter((permission) => granted !== null && !granted.permissions?.includes(permission));
    if (missing.length > 0)
      printNote(
        `gce: you lack ${missing.join(', ')} in ${project}, unless a conditional role applies; see quilt-swarm doctor --cloud gce --permissions`,
      );
  }
  return async (request) => {
    const checks = constraintsOn(request).map(async ({ name, value, subject }): Promise<CloudError[]> => {
      const policy = await read<{ readonly spec?: { readonly rules?: readonly PolicyRule[] } }>('the organization policies', {
        advisoryService: 'orgpolicy',
        path: `v2/${projectPath}/policies/${name}:getEffectivePolicy`,
        // This API refuses a user's login that names no project for its quota.
        headers: { 'x-goog-user-project': project },
      });
      if (!forbids(policy?.spec?.rules ?? [], value)) return [];
      const message = `gce: the organization policy ${name} forbids ${subject} in ${project}`;
      return [{ code: 'QUILT_GCE_PERMISSION', message, hint: CONSTRAINT_REMEDIES[name], cause: 'permission' }];
    });
    const [errors] = await Promise.all([Promise.all(checks), noteMissingPermissions()]);
    return refuseUnlessIgnored(request, errors.flat(), printNote);
  };
}
