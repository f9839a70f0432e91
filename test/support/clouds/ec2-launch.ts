// RunInstances of the mock EC2. It enforces client token idempotency, the 16 KB user data limit, image architectures,
// vCPU quotas and capacity per market, type and zone, and may fulfill a request partially. Only one-time spot requests
// are accepted, because a persistent one would relaunch terminated instances.

import { DEFAULT_VPC, type FakeInstance, type FakeSubnet, MACHINE_TYPES, type Region, tagsFor } from './ec2-region.ts';
import { Ec2Error, type Input, part, parts, text, texts } from './ec2-wire.ts';

const USER_DATA_BYTES_MAX = 16_384;
const SSM_IMAGE_PARAMETERS: Readonly<Record<string, string>> = {
  'resolve:ssm:/aws/service/debian/release/12/latest/amd64': 'x86_64',
  'resolve:ssm:/aws/service/debian/release/12/latest/arm64': 'arm64',
};
const TAGGABLE_TYPES = ['instance', 'volume', 'network-interface', 'spot-instances-request'];

const RETAINED_VOLUME = [{ deviceName: '/dev/sdf', ebs: { volumeSize: '100', deleteOnTermination: 'false' } }];
/** Launch templates by name, in wire format. */
const TEMPLATES: Readonly<Record<string, Input>> = {
  ours: {},
  'lt-0123456789abcdef0': {},
  'with-role': { iamInstanceProfile: { name: 'quilt-evidence' } },
  'with-disk': { blockDeviceMappingSet: RETAINED_VOLUME },
  'small-root': { blockDeviceMappingSet: [{ deviceName: '/dev/xvda', ebs: { volumeSize: '16', encrypted: 'true' } }] },
  persistent: { instanceMarketOptions: { marketType: 'spot', spotOptions: { spotInstanceType: 'persistent' } } },
  protected: { disableApiTermination: 'true', disableApiStop: 'true' },
};
const PROFILES = ['quilt-evidence'];

export function templateData(name: string): Input {
  const data = TEMPLATES[name];
  if (data !== undefined) return data;
  throw new Ec2Error('InvalidLaunchTemplateName.NotFoundException', `The specified launch template, ${name}, does not exist.`);
}

export function launch(region: Region, input: Input, images: Readonly<Record<string, string>>): readonly FakeInstance[] {
  const token = text(input, 'ClientToken');
  if (token.length > 64) throw new Ec2Error('InvalidParameterValue', 'The client token is longer than 64 characters');
  const { DryRun: _dry, ClientToken: _token, ...rest } = input;
  const request = JSON.stringify(rest);
  const earlier = token === '' ? undefined : region.tokens.get(token);
  if (earlier !== undefined && earlier.request !== request)
    throw new Ec2Error('IdempotentParameterMismatch', 'The parameters do not match those of the token before.');
  if (earlier !== undefined) return earlier.ids.map((id) => region.instances.get(id) as FakeInstance);
  checkRequest(region, input, images);
  if (input.DryRun === 'true') return [];
  const created = createInstances(region, input);
  if (token !== '') region.tokens.set(token, { request, ids: created.map(({ id }) => id) });
  return created;
}

function checkRequest(region: Region, input: Input, images: Readonly<Record<string, string>>): void {
  const bytes = Buffer.from(text(input, 'UserData'), 'base64').length;
  if (bytes > USER_DATA_BYTES_MAX) throw new Ec2Error('InvalidParameterValue', `User data is limited to ${USER_DATA_BYTES_MAX} bytes`);
  const type = text(input, 'InstanceType');
  const offer = MACHINE_TYPES[type];
  if (offer === undefined) throw new Ec2Error('InvalidParameterValue', `Invalid value '${type}' for InstanceType.`);
  const image = text(input, 'ImageId');
  const architecture = image.startsWith('resolve:ssm:') ? SSM_IMAGE_PARAMETERS[image] : images[image];
  if (architecture === undefined)
    throw image.startsWith('resolve:')
      ? new Ec2Error('InvalidParameterValue', `Parameter ${image} not found`)
      : new Ec2Error('InvalidAMIID.NotFound', `The image id '[${image}]' does not exist`);
  if (architecture !== offer.architecture)
    throw new Ec2Error(
      'InvalidParameterValue',
      `The architecture '${offer.architecture}' of the instance type does not match '${architecture}'`,
    );
  if (input.CreditSpecification !== undefined && !type.startsWith('t'))
    throw new Ec2Error('InstanceCreditSpecification.NotSupported', `The instance type ${type} does not use CPU credits`);
  const key = text(input, 'KeyName');
  if (key !== '' && key !== 'mine') throw new Ec2Error('InvalidKeyPair.NotFound', `The key pair '${key}' does not exist`);
  const template = part(input, 'LaunchTemplate');
  const templateName = text(template, 'LaunchTemplateName') || text(template, 'LaunchTemplateId');
  if (templateName !== '') templateData(templateName);
  const profile = part(input, 'IamInstanceProfile');
  const profileName = text(profile, 'Name') || text(profile, 'Arn').replace(/^arn:aws:iam::\d{12}:instance-profile\//, '');
  if (input.IamInstanceProfile !== undefined && !PROFILES.includes(profileName))
    throw new Ec2Error(
      'InvalidParameterValue',
      `Value (${profileName}) for parameter iamInstanceProfile.name is invalid. Invalid IAM Instance Profile name`,
    );
  const zone = text(part(input, 'Placement'), 'AvailabilityZone');
  if (zone !== '' && !region.zones.includes(zone)) throw new Ec2Error('InvalidParameterValue', `Invalid availability zone: [${zone}]`);
  if (zone !== '' && !offer.zones.some((letter) => region.name + letter === zone))
    throw new Ec2Error(
      'Unsupported',
      `Your requested instance type (${type}) is not supported in your requested Availability Zone (${zone}).`,
    );
  const options = part(input, 'InstanceMarketOptions');
  const spot = part(options, 'SpotOptions');
  if (options.MarketType !== undefined && text(options, 'MarketType') !== 'spot') throw new Ec2Error('InvalidParameterValue', 'MarketType');
  if (options.MarketType !== undefined && text(spot, 'SpotInstanceType') !== 'one-time')
    throw new Ec2Error('InvalidParameterCombination', 'this account takes one-time spot requests only');
  const isTaggingSpot = parts(input, 'TagSpecification').some((each) => text(each, 'ResourceType') === 'spot-instances-request');
  if (isTaggingSpot && options.MarketType === undefined)
    throw new Ec2Error('InvalidParameterCombination', 'spot-instances-request can be tagged with spot options only');
  const subnet = subnetOf(region, input);
  if (subnet === null && !region.hasDefaultVpc) throw new Ec2Error('MissingInput', 'No subnets found for the default VPC');
  if (subnet !== null && zone !== '' && subnet.zone !== zone)
    throw new Ec2Error('InvalidParameterValue', `The subnet is in ${subnet.zone} and not in ${zone}`);
}

/** Returns the requested subnet, or null for the default subnet. */
function subnetOf(region: Region, input: Input): FakeSubnet | null {
  const [id = ''] = parts(input, 'NetworkInterface').map((each) => text(each, 'SubnetId'));
  if (id === '') return null;
  const subnet = region.subnets.get(id);
  if (subnet === undefined) throw new Ec2Error('InvalidSubnetID.NotFound', `The subnet ID '${id}' does not exist`);
  return subnet;
}

function createInstances(region: Region, input: Input): readonly FakeInstance[] {
  const min = Number(text(input, 'MinCount'));
  const max = Number(text(input, 'MaxCount'));
  if (!(Number.isInteger(min) && Number.isInteger(max) && min >= 1 && max >= min))
    throw new Ec2Error('InvalidParameterValue', `MinCount ${min} and MaxCount ${max}`);
  const type = text(input, 'InstanceType');
  const { cores, zones } = MACHINE_TYPES[type] as (typeof MACHINE_TYPES)[string];
  const isSpot = input.InstanceMarketOptions !== undefined;
  const sameMarket = region.alive().filter((each) => each.isSpot === isSpot);
  const usedCores = sameMarket.reduce((sum, each) => sum + (MACHINE_TYPES[each.type]?.cores ?? 0), 0);
  if (usedCores + max * cores > (isSpot ? region.limits.spotCores : region.limits.cores))
    throw isSpot
      ? new Ec2Error('MaxSpotInstanceCountExceeded', 'Max spot instance count exceeded')
      : new Ec2Error('VcpuLimitExceeded', 'You have requested more vCPU capacity than your current vCPU limit allows');
  const requestedZone = subnetOf(region, input)?.zone ?? text(part(input, 'Placement'), 'AvailabilityZone');
  const market = isSpot ? 'spot' : 'on-demand';
  const capacityOf = (zone: string): number => region.capacity.get(`${market}/${type}/${zone}`) ?? Number.POSITIVE_INFINITY;
  // If no zone is given, EC2 picks the one with the most capacity.
  const zone =
    requestedZone === ''
      ? zones.map((letter) => region.name + letter).reduce((a, b) => (capacityOf(b) > capacityOf(a) ? b : a))
      : requestedZone;
  const size = Math.min(max, capacityOf(zone));
  if (size < min)
    throw new Ec2Error(
      'InsufficientInstanceCapacity',
      `We currently do not have sufficient ${type} capacity in the zone you requested (${zone}).`,
      500,
    );
  region.capacity.set(`${market}/${type}/${zone}`, capacityOf(zone) - size);
  return Array.from({ length: size }, () => createInstance(region, input, { type, zone, isSpot }));
}

function createInstance(
  region: Region,
  input: Input,
  { type, zone, isSpot }: Pick<FakeInstance, 'type' | 'zone' | 'isSpot'>,
): FakeInstance {
  const interfaces = parts(input, 'NetworkInterface');
  const groups = interfaces.flatMap((each) => texts(each, 'SecurityGroupId'));
  const vpc = subnetOf(region, input)?.vpc ?? DEFAULT_VPC;
  for (const group of groups)
    if (region.group(group).vpc !== vpc)
      throw new Ec2Error('InvalidParameter', `Security group ${group} and the subnet belong to different networks.`);
  const id = region.id('i');
  const instance: FakeInstance = {
    id,
    type,
    zone,
    isSpot,
    groups,
    createdMs: region.clock(),
    number: region.number(),
    reason: region.launchFailureReason,
    request: input,
    tags: tagsFor(input, 'instance', TAGGABLE_TYPES),
    hasPublicAddress: interfaces.some((each) => each.AssociatePublicIpAddress === 'true'),
    endedMs: region.launchFailureReason === '' ? null : region.clock() + 1,
  };
  region.instances.set(id, instance);
  const template = text(part(input, 'LaunchTemplate'), 'LaunchTemplateName');
  if (template !== '' && templateData(template).blockDeviceMappingSet !== undefined) {
    const disk = region.id('vol');
    region.volumes.set(disk, { id: disk, instanceId: id, tags: tagsFor(input, 'volume', TAGGABLE_TYPES) });
  }
  region.host?.start(instance);
  return instance;
}
