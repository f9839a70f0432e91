// The IAM actions that the AWS provider needs, with the reason for each, and the least-privilege policy generated from
// them. A test compares the table with the calls actually made.
//
// Destructive actions are allowed only on resources with quilt-swarm's tags. The policy also covers CreateTags for
// tagging on creation, the public SSM parameter that `resolve:ssm:` reads, and PassRole. Passing a role grants all its
// permissions, so only roles named quilt-* are allowed. The ARNs have a wildcard partition, so the policy also works in
// China and GovCloud.

import { TAG_KEYS } from '../../cloud.ts';

export type PermissionScope =
  /** Any resource: EC2 supports no narrower scope for the action. */
  | 'any'
  /** Resources with the run tag. */
  | 'tagged'
  /** Instances and volumes, only if the same request tags them. */
  | 'tag-on-create'
  /** Public SSM parameters. */
  | 'public-parameters'
  /** Only as part of one of the create actions. */
  | 'during-create'
  /** Only to EC2 instances, and only roles named quilt-*. */
  | 'quilt-roles';

export interface PermissionRow {
  readonly action: `${string}:${string}`;
  readonly scope: PermissionScope;
  readonly why: string;
}

export const permissionRows = [
  { action: 'ec2:RunInstances', scope: 'tag-on-create', why: 'launches instances' },
  { action: 'ec2:CreateTags', scope: 'during-create', why: 'tags resources on creation' },
  { action: 'ssm:GetParameters', scope: 'public-parameters', why: 'finds the current image' },
  { action: 'ec2:DescribeInstances', scope: 'any', why: 'lists the instances of a run' },
  { action: 'ec2:GetConsoleOutput', scope: 'tagged', why: 'saves the boot logs of a failed launch' },
  { action: 'ec2:TerminateInstances', scope: 'tagged', why: 'terminates instances' },
  { action: 'ec2:CreateSecurityGroup', scope: 'any', why: 'one group for the load instances of a run, and one for its committee' },
  { action: 'ec2:DescribeSecurityGroups', scope: 'any', why: 'finds the group of a run' },
  {
    action: 'ec2:AuthorizeSecurityGroupIngress',
    scope: 'tagged',
    why: 'opens the mesh port, and the bundle port on the committee',
  },
  { action: 'ec2:DeleteSecurityGroup', scope: 'tagged', why: 'deletes the security group' },
  { action: 'ec2:AllocateAddress', scope: 'any', why: 'allocates an Elastic IP address per instance, with address=reserved' },
  { action: 'ec2:DescribeAddresses', scope: 'any', why: 'finds the addresses of a run, and the existing ones in --on' },
  { action: 'ec2:AssociateAddress', scope: 'any', why: 'attaches an address' },
  { action: 'ec2:DisassociateAddress', scope: 'any', why: 'detaches an address' },
  { action: 'ec2:ReleaseAddress', scope: 'tagged', why: 'releases an address that a run allocated' },
  { action: 'ec2:DescribeVolumes', scope: 'any', why: 'finds the retained volumes of a run' },
  { action: 'ec2:DeleteVolume', scope: 'tagged', why: 'deletes retained volumes' },
  { action: 'iam:PassRole', scope: 'quilt-roles', why: 'gives instances the role of QUILT_AWS_INSTANCE_PROFILE, if it is set' },
  { action: 'ec2:DescribeSubnets', scope: 'any', why: 'finds the VPC of QUILT_AWS_SUBNET, if it is set' },
  { action: 'ec2:DescribeRouteTables', scope: 'any', why: 'checks that instances in a subnet can join the swarm' },
  { action: 'ec2:DescribeLaunchTemplateVersions', scope: 'any', why: 'reads the settings of QUILT_AWS_LAUNCH_TEMPLATE' },
  { action: 'ec2:DescribeAvailabilityZones', scope: 'any', why: 'validates the requested zones' },
  { action: 'ec2:DescribeInstanceTypeOfferings', scope: 'any', why: 'validates the requested instance types' },
  { action: 'ec2:DescribeSpotPriceHistory', scope: 'any', why: 'reads recent spot prices' },
  { action: 'ec2:DescribeImages', scope: 'any', why: 'validates the image and reads the size of its root volume' },
  { action: 'ec2:DescribeAccountAttributes', scope: 'any', why: 'checks the Elastic IP quota and the default VPC' },
  { action: 'servicequotas:GetServiceQuota', scope: 'any', why: 'checks the vCPU quota' },
] as const satisfies readonly PermissionRow[];

const actionsOf = (scope: PermissionScope): readonly string[] =>
  permissionRows.filter((row) => row.scope === scope).map(({ action }) => action);
const CREATE_ACTIONS = ['RunInstances', 'CreateSecurityGroup', 'AllocateAddress'];
const CREATED_RESOURCES = ['instance', 'volume'];
/** Existing resources that a launch uses. The last ones apply only if the launch template refers to them. */
const USED_RESOURCES = [
  'image',
  'network-interface',
  'security-group',
  'subnet',
  'spot-instances-request',
  'snapshot',
  'key-pair',
  'launch-template',
  'placement-group',
  'capacity-reservation',
];
const arnsOf = (kinds: readonly string[]): readonly string[] => kinds.map((kind) => `arn:*:ec2:*:*:${kind}/*`);

/** Returns the least-privilege policy as IAM JSON. */
export function renderPolicy(): string {
  const hasRunTag = (conditionKey: 'RequestTag' | 'ResourceTag') => ({ Null: { [`aws:${conditionKey}/${TAG_KEYS.run}`]: 'false' } });
  const Statement = [
    { Sid: 'AnyResource', Effect: 'Allow', Action: actionsOf('any'), Resource: '*' },
    {
      Sid: 'ReadImageParameters',
      Effect: 'Allow',
      Action: actionsOf('public-parameters'),
      Resource: 'arn:*:ssm:*::parameter/aws/service/*',
    },
    {
      Sid: 'LaunchTagged',
      Effect: 'Allow',
      Action: actionsOf('tag-on-create'),
      Resource: arnsOf(CREATED_RESOURCES),
      Condition: hasRunTag('RequestTag'),
    },
    { Sid: 'LaunchResources', Effect: 'Allow', Action: actionsOf('tag-on-create'), Resource: arnsOf(USED_RESOURCES).map(withoutAccountId) },
    {
      Sid: 'TagOnCreate',
      Effect: 'Allow',
      Action: actionsOf('during-create'),
      Resource: '*',
      Condition: { StringEquals: { 'ec2:CreateAction': CREATE_ACTIONS } },
    },
    {
      Sid: 'PassInstanceRole',
      Effect: 'Allow',
      Action: actionsOf('quilt-roles'),
      Resource: 'arn:*:iam::*:role/quilt-*',
      Condition: { StringEquals: { 'iam:PassedToService': ['ec2.amazonaws.com', 'ec2.amazonaws.com.cn'] } },
    },
    { Sid: 'ManageTagged', Effect: 'Allow', Action: actionsOf('tagged'), Resource: '*', Condition: hasRunTag('ResourceTag') },
  ];
  return JSON.stringify({ Version: '2012-10-17', Statement }, null, 2);
}

/** The ARNs of images and snapshots have no account ID. */
const withoutAccountId = (arn: string): string => arn.replace(/:\*:(image|snapshot)\//, '::$1/').replace('ec2::', 'ec2:*::');
