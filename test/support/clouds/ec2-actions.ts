// The actions of the mock EC2, each a function of a region and its input. Responses and error codes follow the EC2 API
// reference. Unknown parameters are rejected, so that a misspelling fails the test. RunInstances is implemented in
// ec2-launch.ts.

import { launch, templateData } from './ec2-launch.ts';
import { DEFAULT_VPC, type FakeInstance, MACHINE_TYPES, matchesFilters, pageOf, type Region, tagsFor, wireTags } from './ec2-region.ts';
import { Ec2Error, type Input, part, parts, text, texts } from './ec2-wire.ts';

export type Action = (region: Region, input: Input) => Input;

export const IMAGES: Readonly<Record<string, string>> = { 'ami-0123456789abcdef0': 'x86_64', 'ami-0123456789abcdef1': 'arm64' };

export function wireInstance(region: Region, instance: FakeInstance): Input {
  const { id, type, zone, isSpot, tags, number, reason } = instance;
  const state = region.stateOf(instance);
  const elastic = [...region.addresses.values()].find(({ association }) => association?.instanceId === id);
  const ephemeralIp = instance.hasPublicAddress && state === 'running' ? `198.51.${number >> 8}.${number & 255}` : undefined;
  return {
    instanceId: id,
    instanceType: type,
    instanceState: { code: '0', name: state },
    placement: { availabilityZone: zone },
    ...(isSpot ? { instanceLifecycle: 'spot' } : {}),
    ...(reason === '' ? {} : { stateReason: { code: reason, message: reason } }),
    ...(state === 'terminated' ? {} : { privateIpAddress: `10.0.${number >> 8}.${number & 255}` }),
    ipAddress: elastic?.ip ?? ephemeralIp,
    tagSet: wireTags(tags),
  };
}

function describeInstances(region: Region, input: Input): Input {
  const ids = texts(input, 'InstanceId');
  if (ids.length > 0 && input.MaxResults !== undefined)
    throw new Ec2Error('InvalidParameterCombination', 'The parameter instancesSet cannot be used with the parameter maxResults');
  const requested = ids.map((id) => region.instance(id));
  const matching = (ids.length > 0 ? requested : [...region.instances.values()].filter((each) => region.isVisible(each))).filter(
    ({ id, tags }) => matchesFilters(input, tags, { 'instance-id': id }),
  );
  const { items, nextToken } = pageOf(input, matching, region.limits.page);
  return { reservationSet: items.map((each) => ({ instancesSet: [wireInstance(region, each)] })), nextToken };
}

/** An instance that has ended has only the output that was posted at its shutdown. */
function getConsoleOutput(region: Region, input: Input): Input {
  const { id, endedMs } = region.instance(text(input, 'InstanceId'));
  const hasOutput = endedMs === null || input.Latest !== 'true';
  return { instanceId: id, output: hasOutput ? Buffer.from(`the console of ${id}\r\n`).toString('base64') : '' };
}

function terminateInstances(region: Region, input: Input): Input {
  const ids = texts(input, 'InstanceId');
  if (ids.length === 0) throw new Ec2Error('MissingParameter', 'The request must contain the parameter InstanceId');
  // The action is atomic: if one ID is unknown, no instance is terminated.
  const requested = ids.map((id) => region.instance(id));
  for (const instance of requested) region.end(instance);
  return { instancesSet: requested.map(({ id }) => ({ instanceId: id })) };
}

function createSecurityGroup(region: Region, input: Input): Input {
  const name = text(input, 'GroupName');
  if (!/^[\w .:/()#,@[\]+=&;{}!$*-]{1,255}$/.test(name) || name.startsWith('sg-'))
    throw new Ec2Error('InvalidParameterValue', `Value (${name}) for parameter GroupName is invalid.`);
  if (text(input, 'GroupDescription') === '')
    throw new Ec2Error('MissingParameter', 'The request must contain the parameter GroupDescription');
  const vpc = text(input, 'VpcId') || DEFAULT_VPC;
  if (vpc === DEFAULT_VPC && !region.hasDefaultVpc) throw new Ec2Error('VPCIdNotSpecified', 'No default VPC for this user');
  if (vpc !== DEFAULT_VPC && ![...region.subnets.values()].some((subnet) => subnet.vpc === vpc))
    throw new Ec2Error('InvalidVpcID.NotFound', `The vpc ID '${vpc}' does not exist`);
  if ([...region.groups.values()].some((group) => group.name === name && group.vpc === vpc))
    throw new Ec2Error('InvalidGroup.Duplicate', `The security group '${name}' already exists for VPC '${vpc}'`);
  const id = region.id('sg');
  const tags = tagsFor(input, 'security-group', ['security-group']);
  region.groups.set(id, { id, name, vpc, tags, createdMs: region.clock(), permissions: [] });
  return { groupId: id };
}

function authorizeIngress(region: Region, input: Input): Input {
  const group = region.group(text(input, 'GroupId'));
  const rules = parts(input, 'IpPermissions').flatMap((permission) => {
    const portRange = `${text(permission, 'IpProtocol')}/${text(permission, 'FromPort')}-${text(permission, 'ToPort')}`;
    const ranges = [
      ...parts(permission, 'IpRanges').map((range) => text(range, 'CidrIp')),
      ...parts(permission, 'Ipv6Ranges').map((range) => text(range, 'CidrIpv6')),
    ];
    return ranges.map((range) => `${portRange} ${range}`);
  });
  if (rules.length === 0) throw new Ec2Error('MissingParameter', 'Either IpPermissions or CidrIp');
  const duplicate = rules.find((rule) => group.permissions.includes(rule));
  if (duplicate !== undefined) throw new Ec2Error('InvalidPermission.Duplicate', `the specified rule "${duplicate}" already exists`);
  group.permissions.push(...rules);
  return { return: 'true' };
}

function describeSecurityGroups(region: Region, input: Input): Input {
  const visible = [...region.groups.values()].filter((group) => region.isGroupVisible(group));
  const matching = visible.filter(({ id, name, vpc, tags }) =>
    matchesFilters(input, tags, { 'group-id': id, 'group-name': name, 'vpc-id': vpc }),
  );
  const { items, nextToken } = pageOf(input, matching, region.limits.page);
  const securityGroupInfo = items.map(({ id, name, tags, permissions }) => ({
    groupId: id,
    groupName: name,
    tagSet: wireTags(tags),
    ipPermissions: permissions
      .map((rule) => rule.split(/[/ -]/))
      .map(([ipProtocol, fromPort, toPort]) => ({ ipProtocol, fromPort, toPort })),
  }));
  return { securityGroupInfo, nextToken };
}

const describeRouteTables = (region: Region): Input => ({
  routeTableSet: [...region.routeTables].map(([subnetId, routes]) => ({
    associationSet: [subnetId === 'main' ? { main: 'true' } : { main: 'false', subnetId }],
    routeSet: [{ destinationCidrBlock: '10.0.0.0/16', gatewayId: 'local' }, ...routes].map((route) => ({ state: 'active', ...route })),
  })),
});

function describeSubnets(region: Region, input: Input): Input {
  const matching = [...region.subnets].filter(([id]) => matchesFilters(input, new Map(), { 'subnet-id': id }));
  return {
    subnetSet: matching.map(([subnetId, { vpc, zone }]) => ({
      subnetId,
      vpcId: vpc,
      availabilityZone: zone,
      availableIpAddressCount: '251',
    })),
  };
}

function describeTemplateVersions(_region: Region, input: Input): Input {
  const name = text(input, 'LaunchTemplateName') || text(input, 'LaunchTemplateId');
  const data = templateData(name);
  return {
    launchTemplateVersionSet: texts(input, 'LaunchTemplateVersion').map((versionNumber) => ({
      launchTemplateName: name,
      versionNumber: versionNumber.replace(/^\$.*/, '1'),
      launchTemplateData: { keyName: 'mine', ...data },
    })),
  };
}

function deleteSecurityGroup(region: Region, input: Input): Input {
  const group = region.group(text(input, 'GroupId'));
  const isInUse = [...region.instances.values()].some((each) => each.groups.includes(group.id) && region.stateOf(each) !== 'terminated');
  if (isInUse) throw new Ec2Error('DependencyViolation', `resource ${group.id} has a dependent object`);
  region.groups.delete(group.id);
  return { return: 'true' };
}

function allocateAddress(region: Region, input: Input): Input {
  if (text(input, 'Domain') !== 'vpc') throw new Ec2Error('InvalidParameterValue', 'Domain');
  if (region.addresses.size >= region.limits.addresses)
    throw new Ec2Error('AddressLimitExceeded', 'The maximum number of addresses has been reached.');
  const id = region.id('eipalloc');
  const ip = `203.0.113.${region.number() % 256}`;
  region.addresses.set(id, { id, ip, tags: tagsFor(input, 'elastic-ip', ['elastic-ip']), association: null });
  return { allocationId: id, publicIp: ip, domain: 'vpc' };
}

function associateAddress(region: Region, input: Input): Input {
  const address = region.address(text(input, 'AllocationId'));
  const instance = region.instance(text(input, 'InstanceId'));
  if (region.stateOf(instance) !== 'running')
    throw new Ec2Error('InvalidInstanceID', `The pending instance '${instance.id}' is not in a valid state for this operation.`);
  if (address.association !== null && address.association.instanceId !== instance.id && text(input, 'AllowReassociation') === 'false')
    throw new Ec2Error('Resource.AlreadyAssociated', `resource ${address.id} is already associated`);
  address.association = { id: region.id('eipassoc'), instanceId: instance.id };
  return { return: 'true', associationId: address.association.id };
}

function describeAddresses(region: Region, input: Input): Input {
  const matching = [...region.addresses.values()].filter(({ tags }) => matchesFilters(input, tags));
  return {
    addressesSet: matching.map(({ id, ip, tags, association }) => ({
      allocationId: id,
      publicIp: ip,
      domain: 'vpc',
      tagSet: wireTags(tags),
      ...(association === null ? {} : { associationId: association.id, instanceId: association.instanceId }),
    })),
  };
}

function disassociateAddress(region: Region, input: Input): Input {
  const id = text(input, 'AssociationId');
  const address = [...region.addresses.values()].find(({ association }) => association?.id === id);
  if (address === undefined) throw new Ec2Error('InvalidAssociationID.NotFound', `The association ID '${id}' does not exist`);
  address.association = null;
  return { return: 'true' };
}

function releaseAddress(region: Region, input: Input): Input {
  const address = region.address(text(input, 'AllocationId'));
  if (address.association !== null) throw new Ec2Error('InvalidIPAddress.InUse', `Address ${address.ip} is in use.`);
  region.addresses.delete(address.id);
  return { return: 'true' };
}

function describeVolumes(region: Region, input: Input): Input {
  const matching = [...region.volumes.values()].filter(({ tags }) => matchesFilters(input, tags));
  const { items, nextToken } = pageOf(input, matching, region.limits.page);
  return {
    volumeSet: items.map((each) => ({ volumeId: each.id, status: region.volumeState(each), tagSet: wireTags(each.tags) })),
    nextToken,
  };
}

function deleteVolume(region: Region, input: Input): Input {
  const id = text(input, 'VolumeId');
  const volume = region.volumes.get(id);
  if (volume === undefined) throw new Ec2Error('InvalidVolume.NotFound', `The volume '${id}' does not exist.`);
  if (region.volumeState(volume) !== 'available') throw new Ec2Error('VolumeInUse', `Volume ${id} is attached to ${volume.instanceId}`);
  region.volumes.delete(id);
  return { return: 'true' };
}

function describeOfferings(region: Region, input: Input): Input {
  if (text(input, 'LocationType') !== 'availability-zone') throw new Ec2Error('InvalidParameterValue', 'LocationType');
  const [filter] = parts(input, 'Filter');
  if (filter === undefined || text(filter, 'Name') !== 'instance-type')
    throw new Ec2Error('InvalidParameterValue', 'The filter is invalid');
  const requestedTypes = texts(filter, 'Value');
  const matching = Object.entries(MACHINE_TYPES).flatMap(([type, { zones }]) =>
    requestedTypes.includes(type)
      ? zones.map((letter) => ({ instanceType: type, locationType: 'availability-zone', location: region.name + letter }))
      : [],
  );
  const { items, nextToken } = pageOf(input, matching, region.limits.page);
  return { instanceTypeOfferingSet: items, nextToken };
}

function describeImages(_region: Region, input: Input): Input {
  const ids = texts(input, 'ImageId');
  for (const id of ids) {
    if (!/^ami-([0-9a-f]{8}|[0-9a-f]{17})$/.test(id)) throw new Ec2Error('InvalidAMIID.Malformed', `Invalid id: "${id}"`);
    if (IMAGES[id] === undefined) throw new Ec2Error('InvalidAMIID.NotFound', `The image id '[${id}]' does not exist`);
  }
  const root = { rootDeviceName: '/dev/sda1', blockDeviceMapping: [{ deviceName: '/dev/sda1', ebs: { volumeSize: '30' } }] };
  return { imagesSet: ids.map((imageId) => ({ imageId, ...root })) };
}

function describeAttributes(region: Region, input: Input): Input {
  const values: Readonly<Record<string, string>> = {
    'vpc-max-elastic-ips': String(region.limits.addresses),
    'default-vpc': region.hasDefaultVpc ? 'vpc-1' : 'none',
  };
  const attributes = texts(input, 'AttributeName').map((name) => {
    const value = values[name];
    if (value === undefined) throw new Ec2Error('InvalidParameterValue', `Value (${name}) for parameter attribute is invalid.`);
    return { attributeName: name, attributeValueSet: [{ attributeValue: value }] };
  });
  return { accountAttributeSet: attributes };
}

/** Returns two prices per instance type, the higher one first, with pagination. */
function describeSpotPrices(region: Region, input: Input): Input {
  if (Number.isNaN(Date.parse(text(input, 'StartTime')))) throw new Ec2Error('InvalidParameterValue', 'StartTime');
  const rows = texts(input, 'InstanceType').flatMap((instanceType) =>
    ['0.0310', '0.0295'].map((spotPrice) => ({
      instanceType,
      spotPrice,
      productDescription: 'Linux/UNIX',
      availabilityZone: region.zones[0],
    })),
  );
  const from = Number(text(input, 'NextToken') || 0);
  const size = Number(text(input, 'MaxResults') || 1000);
  return { spotPriceHistorySet: rows.slice(from, from + size), nextToken: from + size < rows.length ? String(from + size) : '' };
}

/** The actions by name, with their handlers and the parameters allowed besides Action, Version and DryRun. */
export const ACTIONS: Readonly<Record<string, { parameters: readonly string[]; run: Action; createsResource?: boolean }>> = {
  RunInstances: {
    parameters: [
      ...['ClientToken', 'ImageId', 'InstanceType', 'MinCount', 'MaxCount', 'UserData', 'InstanceInitiatedShutdownBehavior'],
      ...['MetadataOptions', 'NetworkInterface', 'TagSpecification', 'Placement', 'InstanceMarketOptions'],
      ...['KeyName', 'LaunchTemplate', 'IamInstanceProfile', 'CreditSpecification', 'BlockDeviceMapping'],
    ],
    run: (region, input) => ({ instancesSet: launch(region, input, IMAGES).map((each) => wireInstance(region, each)) }),
    createsResource: true,
  },
  DescribeInstances: { parameters: ['InstanceId', 'Filter', 'MaxResults', 'NextToken'], run: describeInstances },
  GetConsoleOutput: { parameters: ['InstanceId', 'Latest'], run: getConsoleOutput },
  TerminateInstances: { parameters: ['InstanceId'], run: terminateInstances },
  CreateSecurityGroup: {
    parameters: ['GroupName', 'GroupDescription', 'VpcId', 'TagSpecification'],
    run: createSecurityGroup,
    createsResource: true,
  },
  AuthorizeSecurityGroupIngress: { parameters: ['GroupId', 'IpPermissions'], run: authorizeIngress },
  DescribeRouteTables: { parameters: ['Filter'], run: describeRouteTables },
  DescribeSubnets: { parameters: ['Filter'], run: describeSubnets },
  DescribeLaunchTemplateVersions: {
    parameters: ['LaunchTemplateId', 'LaunchTemplateName', 'LaunchTemplateVersion'],
    run: describeTemplateVersions,
  },
  DescribeSecurityGroups: { parameters: ['Filter', 'MaxResults', 'NextToken'], run: describeSecurityGroups },
  DeleteSecurityGroup: { parameters: ['GroupId'], run: deleteSecurityGroup },
  AllocateAddress: { parameters: ['Domain', 'TagSpecification'], run: allocateAddress, createsResource: true },
  AssociateAddress: { parameters: ['AllocationId', 'InstanceId', 'AllowReassociation'], run: associateAddress },
  DescribeAddresses: { parameters: ['Filter'], run: describeAddresses },
  DisassociateAddress: { parameters: ['AssociationId'], run: disassociateAddress },
  ReleaseAddress: { parameters: ['AllocationId'], run: releaseAddress },
  DescribeVolumes: { parameters: ['Filter', 'MaxResults', 'NextToken'], run: describeVolumes },
  DeleteVolume: { parameters: ['VolumeId'], run: deleteVolume },
  DescribeAvailabilityZones: {
    parameters: [],
    run: (region) => ({ availabilityZoneInfo: region.zones.map((zoneName) => ({ zoneName, zoneState: 'available' })) }),
  },
  DescribeInstanceTypeOfferings: { parameters: ['LocationType', 'Filter', 'MaxResults', 'NextToken'], run: describeOfferings },
  DescribeSpotPriceHistory: {
    parameters: ['StartTime', 'InstanceType', 'ProductDescription', 'MaxResults', 'NextToken'],
    run: describeSpotPrices,
  },
  DescribeImages: { parameters: ['ImageId'], run: describeImages },
  DescribeAccountAttributes: { parameters: ['AttributeName'], run: describeAttributes },
};

/** Returns the metadata options that an instance was launched with. */
export const metadataOf = ({ request }: FakeInstance): Input => part(request, 'MetadataOptions');
