// What an operator may add to every machine on AWS, from the environment: a key pair to log in with
// (QUILT_AWS_KEY_NAME), the instance profile whose role the machines have (QUILT_AWS_INSTANCE_PROFILE, a name or an
// ARN), and a launch template for what a launch does not say itself - disks, placement (QUILT_AWS_LAUNCH_TEMPLATE, a
// name or lt-..., with :VERSION), tags of one's own on all that is made (QUILT_AWS_TAGS, without which some organisations
// let nobody launch), and from where machines take logins (QUILT_AWS_SSH_FROM). What the order says wins over the template: image, type, network, user data, marks,
// and that power off terminates. What it cannot win over, and what keeps machines from ending or bills them otherwise, is
// refused before. All of them are the operator's own: never made, never deleted.

import { isIP } from 'node:net';
import type { Refusal } from '../../cloud.ts';
import { readOwnTags } from '../../own-tags.ts';
import type { Answer, CallEc2 } from './calls.ts';
import { allowTcp } from './group.ts';
import type {
  Ec2Actions,
  InstanceProfile,
  IpPermission,
  LaunchTemplate,
  RunInstancesInput,
  SendToEc2,
  Tag,
  TagSpecification,
  TemplateData,
} from './shapes.ts';

/** What every request that makes machines has besides. */
interface MachineExtras {
  readonly KeyName?: string;
  readonly IamInstanceProfile?: InstanceProfile;
  readonly LaunchTemplate?: LaunchTemplate;
}
export interface OperatorExtras extends MachineExtras {
  readonly tags?: readonly Tag[];
  /** Networks, as 203.0.113.7/32. */
  readonly sshFrom?: readonly string[];
}

const SSH_PORT = 22;
/** EC2 takes 50, of which four are ours. */
const TAGS_MAX = 46;
const TAG_NAME = /^(?!aws:)[\p{L}\p{N} _.:/=+@-]{1,128}$/iu;
const TAG_VALUE = /^[\p{L}\p{N} _.:/=+@-]{0,256}$/u;
const KEY_NAME = /^[\x20-\x7e]{1,255}$/;
const PROFILE = /^(arn:aws[a-z-]*:iam::\d{12}:instance-profile\/[\x21-\x7e]{1,600}|[\w+=,.@-]{1,128})$/;
const TEMPLATE = /^([a-zA-Z0-9().\-/_]{3,128})(?::(\d{1,9}|\$Latest|\$Default))?$/;

/** A refusal when a variable cannot be read. */
export function extrasFrom(environment: (name: string) => string | undefined): OperatorExtras | Refusal {
  const wrong = (name: string, hint: string): Refusal => ({
    code: 'QUILT_AWS_ORDER',
    message: `${name} cannot be read`,
    hint,
    cause: 'invalid',
  });
  const key = environment('QUILT_AWS_KEY_NAME');
  const profile = environment('QUILT_AWS_INSTANCE_PROFILE');
  const template = environment('QUILT_AWS_LAUNCH_TEMPLATE');
  if (key !== undefined && !KEY_NAME.test(key)) return wrong('QUILT_AWS_KEY_NAME', 'the name of a key pair of the region');
  if (profile !== undefined && !PROFILE.test(profile))
    return wrong('QUILT_AWS_INSTANCE_PROFILE', 'the name of an instance profile, or arn:aws:iam::ACCOUNT:instance-profile/NAME');
  const [, name, version = '$Default'] = TEMPLATE.exec(template ?? '') ?? [];
  if (template !== undefined && name === undefined) return wrong('QUILT_AWS_LAUNCH_TEMPLATE', 'a name or lt-..., and :VERSION if you like');
  const tags = readOwnTags(environment('QUILT_AWS_TAGS') ?? '', { name: TAG_NAME, value: TAG_VALUE, countMax: TAGS_MAX });
  if (tags === null)
    return wrong('QUILT_AWS_TAGS', 'NAME=VALUE, several with commas between, as EC2 takes them; none that begins with quilt-');
  const sshFrom = (environment('QUILT_AWS_SSH_FROM') ?? '')
    .split(/[\s,]+/)
    .filter((word) => word !== '')
    .map(networkOf);
  if (!sshFrom.every((network) => network !== null))
    return wrong('QUILT_AWS_SSH_FROM', 'an address or a network, as 203.0.113.7 or 203.0.113.0/24');
  const which = name?.startsWith('lt-') ? { LaunchTemplateId: name } : { LaunchTemplateName: name ?? '' };
  return {
    ...(key === undefined ? {} : { KeyName: key }),
    ...(profile === undefined ? {} : { IamInstanceProfile: profile.startsWith('arn:') ? { Arn: profile } : { Name: profile } }),
    ...(name === undefined ? {} : { LaunchTemplate: { ...which, Version: version } }),
    ...(tags.length === 0 ? {} : { tags: tags.map(([Key, Value]) => ({ Key, Value })) }),
    ...(sshFrom.length === 0 ? {} : { sshFrom }),
  };
}

function networkOf(text: string): string | null {
  const [address = '', bits, ...more] = text.split('/');
  const bitsMax = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1;
  if (more.length > 0 || bitsMax < 0 || !/^\d{1,3}$/.test(bits ?? '0') || Number(bits ?? 0) > bitsMax) return null;
  return `${address}/${bits ?? bitsMax}`;
}

/**
 * The same line to EC2, with the extras in every request that makes something: also in the dry run, which so finds a key
 * that is not there, and a tag that is missing.
 */
export function withExtras(send: SendToEc2, { tags = [], sshFrom = [], ...machine }: OperatorExtras): SendToEc2 {
  const ssh = sshFrom.map((network) => allowTcp(SSH_PORT, network));
  return (name, input) => {
    const more = {
      ...(name === 'RunInstances' ? machine : {}),
      ...('TagSpecifications' in input && tags.length > 0 ? { TagSpecifications: tagged(input.TagSpecifications, tags) } : {}),
      ...(name === 'AuthorizeSecurityGroupIngress' && ssh.length > 0 ? { IpPermissions: [...permissionsIn(input), ...ssh] } : {}),
    };
    return send(name, { ...input, ...more });
  };
}

const permissionsIn = (input: object): readonly IpPermission[] =>
  (input as Ec2Actions['AuthorizeSecurityGroupIngress']['input']).IpPermissions;

/** One's own name wins over the one that is made up. */
const tagged = (specifications: unknown, own: readonly Tag[]): readonly TagSpecification[] =>
  (specifications as RunInstancesInput['TagSpecifications']).map(({ ResourceType, Tags }) => ({
    ResourceType,
    Tags: [...Tags.filter((tag) => !own.some(({ Key }) => Key === tag.Key)), ...own],
  }));

/** For the plan. */
export const extrasNotes = ({ KeyName, IamInstanceProfile, LaunchTemplate, tags = [], sshFrom = [] }: OperatorExtras): string[] => [
  ...(KeyName === undefined ? [] : [`key pair ${KeyName}`]),
  ...(KeyName === undefined || sshFrom.length > 0 ? [] : ['no logins: QUILT_AWS_SSH_FROM=ADDRESS opens port 22 to it']),
  ...(sshFrom.length === 0 ? [] : [`TCP ${SSH_PORT} open to ${sshFrom.join(', ')}`]),
  ...(tags.length === 0 ? [] : [`tags ${tags.map(({ Key, Value }) => `${Key}=${Value}`).join(', ')}`]),
  ...(IamInstanceProfile === undefined ? [] : [`instance profile ${IamInstanceProfile.Name ?? IamInstanceProfile.Arn}`]),
  ...(LaunchTemplate === undefined
    ? []
    : [`launch template ${LaunchTemplate.LaunchTemplateName ?? LaunchTemplate.LaunchTemplateId}, version ${LaunchTemplate.Version}`]),
];

const NO_ROLE: Refusal = {
  code: 'QUILT_AWS_ROLE',
  message: 'machines of aws have no role, so none of them may write to the bucket',
  hint: 'make a role for EC2 that may write there, and name its instance profile: QUILT_AWS_INSTANCE_PROFILE=NAME (bootstrap/LAUNCH.md)',
  cause: 'invalid',
};

export async function templateDataOf(call: CallEc2, { Version, ...which }: LaunchTemplate): Promise<Answer<TemplateData>> {
  const found = await call('DescribeLaunchTemplateVersions', { ...which, Versions: [Version] });
  return found.ok ? { ok: true, value: found.value.LaunchTemplateVersions?.[0]?.LaunchTemplateData ?? {} } : found;
}

/**
 * What a template must not have, as a request takes none of it back: a market (a persistent spot request launches again
 * what was ended), and protection from being ended.
 */
const REFUSED: readonly (readonly [keyof TemplateData, string])[] = [
  ['InstanceMarketOptions', 'the market is said by --on (@spot)'],
  ['DisableApiTermination', 'machines with it cannot be ended'],
  ['DisableApiStop', 'machines with it cannot be ended'],
];

export async function templateRefusals(call: CallEc2, { LaunchTemplate }: OperatorExtras): Promise<readonly Refusal[]> {
  if (LaunchTemplate === undefined) return [];
  const found = await templateDataOf(call, LaunchTemplate);
  if (!found.ok) return [found.refusal];
  return REFUSED.filter(([field]) => !['undefined', 'false'].includes(String(found.value[field]))).map(([field, why]) => ({
    code: 'QUILT_AWS_ORDER',
    message: `the launch template of QUILT_AWS_LAUNCH_TEMPLATE has ${field}: ${why}`,
    hint: 'make a version of it without that, and name it: QUILT_AWS_LAUNCH_TEMPLATE=NAME:VERSION',
    cause: 'invalid',
  }));
}

/** Null: machines of a launch get a role, by a profile or by the launch template of the region. */
export async function roleRefusal(call: CallEc2, { IamInstanceProfile, LaunchTemplate }: OperatorExtras): Promise<Refusal | null> {
  if (IamInstanceProfile !== undefined) return null;
  if (LaunchTemplate === undefined) return NO_ROLE;
  const found = await templateDataOf(call, LaunchTemplate);
  // Who may not look may still launch with it, and knows what is in it.
  if (!found.ok) return found.refusal.cause === 'permission' ? null : found.refusal;
  return found.value.IamInstanceProfile !== undefined
    ? null
    : { ...NO_ROLE, message: `${NO_ROLE.message}: QUILT_AWS_LAUNCH_TEMPLATE has no instance profile either` };
}
