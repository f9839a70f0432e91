// Optional AWS settings from the environment that apply to every instance: a key pair (QUILT_AWS_KEY_NAME), an instance
// profile (QUILT_AWS_INSTANCE_PROFILE, a name or ARN), a launch template for disks or placement
// (QUILT_AWS_LAUNCH_TEMPLATE, a name or lt-..., with optional :VERSION), custom tags that some organizations require
// (QUILT_AWS_TAGS), and the sources allowed to use SSH (QUILT_AWS_SSH_FROM).
//
// The launch request overrides the template's image, type, network, user data, tags and shutdown behavior. A template
// is rejected if it has a setting that cannot be overridden and that prevents termination or changes billing. These
// resources belong to the operator and are never created or deleted.

import { isIP } from 'node:net';
import type { CloudError } from '../../cloud.ts';
import { parseCustomTags, TAG_RULES } from '../../custom-tags.ts';
import type {
  Ec2Input,
  Ec2Tag,
  IpPermission,
  LaunchTemplate,
  RunInstancesInput,
  SendToEc2,
  TagSpecification,
  TemplateData,
} from './api-types.ts';
import type { CallEc2, Ec2Result } from './calls.ts';
import { requestError } from './errors.ts';
import { allowTcp } from './security-group.ts';

/** Fields that are added to every RunInstances request. */
type InstanceSettings = Pick<RunInstancesInput, 'KeyName' | 'IamInstanceProfile'> & { readonly LaunchTemplate?: LaunchTemplate };
export interface AwsLaunchSettings extends InstanceSettings {
  readonly tags?: readonly Ec2Tag[];
  /** CIDR blocks, such as 203.0.113.7/32. */
  readonly sshFrom?: readonly string[];
}

const SSH_PORT = 22;
const KEY_NAME = /^[\x20-\x7e]{1,255}$/;
const PROFILE = /^(arn:aws[a-z-]*:iam::\d{12}:instance-profile\/[\x21-\x7e]{1,600}|[\w+=,.@-]{1,128})$/;
const TEMPLATE = /^([a-zA-Z0-9().\-/_]{3,128})(?::(\d{1,9}|\$Latest|\$Default))?$/;

/** Returns an error if a variable is malformed. */
export function readLaunchSettings(environment: (name: string) => string | undefined): AwsLaunchSettings | CloudError {
  const key = environment('QUILT_AWS_KEY_NAME');
  const profile = environment('QUILT_AWS_INSTANCE_PROFILE');
  const template = environment('QUILT_AWS_LAUNCH_TEMPLATE');
  if (key !== undefined && !KEY_NAME.test(key))
    return requestError('invalid QUILT_AWS_KEY_NAME', 'use the name of a key pair in the region');
  if (profile !== undefined && !PROFILE.test(profile))
    return requestError(
      'invalid QUILT_AWS_INSTANCE_PROFILE',
      'use the name of an instance profile, or arn:aws:iam::ACCOUNT:instance-profile/NAME',
    );
  const [, name, version = '$Default'] = TEMPLATE.exec(template ?? '') ?? [];
  if (template !== undefined && name === undefined)
    return requestError('invalid QUILT_AWS_LAUNCH_TEMPLATE', 'use a name or lt-..., optionally followed by :VERSION');
  const tags = parseCustomTags(environment('QUILT_AWS_TAGS') ?? '', TAG_RULES.aws);
  if (tags === null)
    return requestError(
      'invalid QUILT_AWS_TAGS',
      'use comma-separated NAME=VALUE pairs that are valid EC2 tags; no name may begin with quilt-',
    );
  const sshFrom = (environment('QUILT_AWS_SSH_FROM') ?? '')
    .split(/[\s,]+/)
    .filter((word) => word !== '')
    .map(parseCidr);
  if (!sshFrom.every((network) => network !== null))
    return requestError('invalid QUILT_AWS_SSH_FROM', 'use an address or a CIDR block, such as 203.0.113.7 or 203.0.113.0/24');
  const templateRef = name?.startsWith('lt-') ? { LaunchTemplateId: name } : { LaunchTemplateName: name ?? '' };
  return {
    ...(key === undefined ? {} : { KeyName: key }),
    ...(profile === undefined ? {} : { IamInstanceProfile: profile.startsWith('arn:') ? { Arn: profile } : { Name: profile } }),
    ...(name === undefined ? {} : { LaunchTemplate: { ...templateRef, Version: version } }),
    ...(tags.length === 0 ? {} : { tags: tags.map(([Key, Value]) => ({ Key, Value })) }),
    ...(sshFrom.length === 0 ? {} : { sshFrom }),
  };
}

function parseCidr(text: string): string | null {
  const [address = '', bits, ...extra] = text.split('/');
  const bitsMax = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1;
  if (extra.length > 0 || bitsMax < 0 || !/^\d{1,3}$/.test(bits ?? '0') || Number(bits ?? 0) > bitsMax) return null;
  return `${address}/${bits ?? bitsMax}`;
}

/**
 * Wraps `send` to add the settings to every request that creates a resource. That includes dry runs, which therefore
 * detect an unknown key pair or a missing required tag.
 */
export function withLaunchSettings(send: SendToEc2, { tags = [], sshFrom = [], ...instanceSettings }: AwsLaunchSettings): SendToEc2 {
  const ssh = sshFrom.map((network) => allowTcp(SSH_PORT, network));
  return (name, input) => {
    const extra = {
      ...(name === 'RunInstances' ? instanceSettings : {}),
      ...('TagSpecifications' in input && tags.length > 0 ? { TagSpecifications: withCustomTags(input.TagSpecifications, tags) } : {}),
      ...(name === 'AuthorizeSecurityGroupIngress' && ssh.length > 0 ? { IpPermissions: [...ipPermissionsOf(input), ...ssh] } : {}),
    };
    return send(name, { ...input, ...extra });
  };
}

const ipPermissionsOf = (input: object): readonly IpPermission[] =>
  (input as Ec2Input<'AuthorizeSecurityGroupIngress'>).IpPermissions ?? [];

/** A custom tag overrides a generated one, such as Name. */
const withCustomTags = (specifications: unknown, customTags: readonly Ec2Tag[]): readonly TagSpecification[] =>
  (specifications as readonly TagSpecification[]).map(({ ResourceType, Tags = [] }) => ({
    ResourceType,
    Tags: [...Tags.filter((tag) => !customTags.some(({ Key }) => Key === tag.Key)), ...customTags],
  }));

const NO_ROLE: CloudError = {
  code: 'QUILT_AWS_ROLE',
  message: 'aws instances have no IAM role, so they cannot write to the bucket',
  hint: 'create an EC2 role that may write to it, and set its instance profile: QUILT_AWS_INSTANCE_PROFILE=NAME (docs/operate/cloud.md)',
  cause: 'invalid',
};

export async function fetchTemplateData(call: CallEc2, { Version, ...templateRef }: LaunchTemplate): Promise<Ec2Result<TemplateData>> {
  const found = await call('DescribeLaunchTemplateVersions', { ...templateRef, Versions: [Version] });
  return found.ok ? { ok: true, value: found.value.LaunchTemplateVersions?.[0]?.LaunchTemplateData ?? {} } : found;
}

/**
 * Template fields that a request cannot override: market options (a persistent spot request relaunches terminated
 * instances), and termination or stop protection.
 */
const FORBIDDEN_TEMPLATE_FIELDS: readonly (readonly [keyof TemplateData, string])[] = [
  ['InstanceMarketOptions', 'the market is set with --on (@spot)'],
  ['DisableApiTermination', 'such instances cannot be terminated'],
  ['DisableApiStop', 'such instances cannot be terminated'],
];

export async function validateLaunchTemplate(call: CallEc2, { LaunchTemplate }: AwsLaunchSettings): Promise<readonly CloudError[]> {
  if (LaunchTemplate === undefined) return [];
  const found = await fetchTemplateData(call, LaunchTemplate);
  if (!found.ok) return [found.error];
  const forbidden = FORBIDDEN_TEMPLATE_FIELDS.filter(([field]) => !['undefined', 'false'].includes(String(found.value[field])));
  const hint = 'create a template version without that field, and set QUILT_AWS_LAUNCH_TEMPLATE=NAME:VERSION';
  return forbidden.map(([field, reason]) => requestError(`the launch template of QUILT_AWS_LAUNCH_TEMPLATE has ${field}: ${reason}`, hint));
}

/** Returns null if instances get an IAM role, from the instance profile or from the region's launch template. */
export async function checkInstanceRole(
  call: CallEc2,
  { IamInstanceProfile, LaunchTemplate }: AwsLaunchSettings,
): Promise<CloudError | null> {
  if (IamInstanceProfile !== undefined) return null;
  if (LaunchTemplate === undefined) return NO_ROLE;
  const found = await fetchTemplateData(call, LaunchTemplate);
  // A user who may not describe the template may still launch with it, so assume that it has a role.
  if (!found.ok) return found.error.cause === 'permission' ? null : found.error;
  return found.value.IamInstanceProfile !== undefined
    ? null
    : { ...NO_ROLE, message: `${NO_ROLE.message}: QUILT_AWS_LAUNCH_TEMPLATE has no instance profile either` };
}
