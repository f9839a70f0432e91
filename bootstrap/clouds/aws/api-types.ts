// Types for the subset of the EC2 API that the provider uses. The names match the EC2 API reference and the AWS SDK, so
// the SDK's client satisfies them directly. Only sdk.ts needs the SDK itself.

export interface Ec2Tag {
  readonly Key?: string | undefined;
  readonly Value?: string | undefined;
}
export interface TagSpecification {
  readonly ResourceType: 'instance' | 'volume' | 'spot-instances-request' | 'security-group' | 'elastic-ip';
  readonly Tags: readonly Ec2Tag[];
}
export interface Ec2Filter {
  readonly Name: string;
  readonly Values: readonly string[];
}

export interface Ec2Instance {
  readonly InstanceId?: string | undefined;
  readonly InstanceType?: string | undefined;
  /** 'spot' or absent. */
  readonly InstanceLifecycle?: string | undefined;
  readonly State?: { readonly Name?: string | undefined } | undefined;
  readonly StateReason?: { readonly Code?: string | undefined; readonly Message?: string | undefined } | undefined;
  readonly Placement?: { readonly AvailabilityZone?: string | undefined; readonly Tenancy?: string | undefined } | undefined;
  readonly PublicIpAddress?: string | undefined;
  readonly PrivateIpAddress?: string | undefined;
  readonly Tags?: readonly Ec2Tag[] | undefined;
}
export interface RouteTable {
  readonly Associations?: readonly { readonly Main?: boolean; readonly SubnetId?: string }[];
  readonly Routes?: readonly {
    readonly DestinationCidrBlock?: string;
    readonly DestinationPrefixListId?: string;
    readonly GatewayId?: string;
    readonly NetworkInterfaceId?: string;
    readonly State?: string;
  }[];
}
export interface SecurityGroup {
  readonly IpPermissions?: readonly IpPermission[] | undefined;
  readonly GroupId?: string | undefined;
  readonly GroupName?: string | undefined;
  readonly Tags?: readonly Ec2Tag[] | undefined;
}
export interface Ec2Subnet {
  readonly SubnetId?: string | undefined;
  readonly VpcId?: string | undefined;
  readonly AvailabilityZone?: string | undefined;
  readonly CidrBlock?: string;
  readonly AvailableIpAddressCount?: number | undefined;
}
export interface ElasticIp {
  readonly AllocationId?: string | undefined;
  readonly AssociationId?: string | undefined;
  readonly InstanceId?: string | undefined;
  readonly NetworkInterfaceId?: string | undefined;
  /** The region, or the group of Local Zones in which the address works. */
  readonly NetworkBorderGroup?: string | undefined;
  readonly PublicIp?: string | undefined;
  readonly Tags?: readonly Ec2Tag[] | undefined;
}

export interface Volume {
  readonly VolumeId?: string | undefined;
  readonly State?: string | undefined;
  readonly Tags?: readonly Ec2Tag[] | undefined;
}

/** Exactly one of the two fields is set. */
export interface InstanceProfile {
  readonly Arn?: string | undefined;
  readonly Name?: string | undefined;
}
export interface LaunchTemplate {
  readonly LaunchTemplateId?: string;
  readonly LaunchTemplateName?: string;
  readonly Version: string;
}

export interface BlockDevice {
  readonly DeviceName?: string | undefined;
  /** `VolumeSize` is in GiB. */
  readonly Ebs?:
    | {
        readonly VolumeSize?: number | undefined;
        readonly VolumeType?: string | undefined;
        readonly DeleteOnTermination?: boolean | undefined;
      }
    | undefined;
}

export interface Ec2Image {
  readonly ImageId?: string | undefined;
  readonly RootDeviceName?: string | undefined;
  readonly BlockDeviceMappings?: readonly BlockDevice[] | undefined;
}

/** The launch template fields that affect termination, billing and disk size. */
export interface TemplateData {
  readonly BlockDeviceMappings?: readonly BlockDevice[] | undefined;
  readonly IamInstanceProfile?: InstanceProfile | undefined;
  readonly InstanceMarketOptions?: { readonly MarketType?: string | undefined } | undefined;
  readonly DisableApiTermination?: boolean | undefined;
  readonly DisableApiStop?: boolean | undefined;
}

interface DryRun {
  readonly DryRun?: boolean;
}
interface Paged {
  readonly MaxResults?: number;
  readonly NextToken?: string;
}
interface Page {
  readonly NextToken?: string | undefined;
}

export interface RunInstancesInput extends DryRun {
  readonly ClientToken: string;
  readonly ImageId: string;
  readonly InstanceType: string;
  readonly MinCount: number;
  readonly MaxCount: number;
  /** Base64. */
  readonly UserData: string;
  readonly KeyName?: string;
  readonly BlockDeviceMappings?: readonly BlockDevice[];
  readonly LaunchTemplate?: LaunchTemplate;
  readonly IamInstanceProfile?: InstanceProfile;
  readonly InstanceInitiatedShutdownBehavior: 'terminate';
  readonly MetadataOptions: { readonly HttpTokens: 'required'; readonly HttpEndpoint: 'enabled'; readonly HttpPutResponseHopLimit: number };
  readonly NetworkInterfaces: readonly {
    readonly DeviceIndex: number;
    readonly AssociatePublicIpAddress: boolean;
    readonly DeleteOnTermination: boolean;
    readonly Groups?: readonly string[];
    readonly SubnetId?: string;
  }[];
  readonly TagSpecifications: readonly TagSpecification[];
  readonly Placement?: { readonly AvailabilityZone: string };
  readonly CreditSpecification?: { readonly CpuCredits: 'unlimited' };
  readonly InstanceMarketOptions?: {
    readonly MarketType: 'spot';
    readonly SpotOptions: { readonly SpotInstanceType: 'one-time'; readonly InstanceInterruptionBehavior: 'terminate' };
  };
}

export interface IpPermission {
  readonly IpProtocol: string;
  readonly FromPort: number;
  readonly ToPort: number;
  readonly IpRanges: readonly { readonly CidrIp: string }[];
  readonly Ipv6Ranges: readonly { readonly CidrIpv6: string }[];
}

/** Input and output of each action that is called; permissions.ts gives the reason for each. */
export interface Ec2Actions {
  RunInstances: { input: RunInstancesInput; output: { readonly Instances?: readonly Ec2Instance[] | undefined } };
  DescribeInstances: {
    input: Paged & { readonly InstanceIds?: readonly string[]; readonly Filters?: readonly Ec2Filter[] };
    output: Page & { readonly Reservations?: readonly { readonly Instances?: readonly Ec2Instance[] | undefined }[] | undefined };
  };
  /** `Output` is Base64. */
  GetConsoleOutput: { input: { readonly InstanceId: string; readonly Latest?: boolean }; output: { readonly Output?: string | undefined } };
  TerminateInstances: {
    input: { readonly InstanceIds: readonly string[] };
    output: { readonly TerminatingInstances?: readonly { readonly InstanceId?: string | undefined }[] | undefined };
  };
  CreateSecurityGroup: {
    input: DryRun & {
      readonly GroupName: string;
      readonly Description: string;
      /** If absent, the default VPC is used. */
      readonly VpcId?: string;
      readonly TagSpecifications: readonly TagSpecification[];
    };
    output: { readonly GroupId?: string | undefined };
  };
  DescribeSecurityGroups: {
    input: Paged & { readonly Filters?: readonly Ec2Filter[] };
    output: Page & { readonly SecurityGroups?: readonly SecurityGroup[] | undefined };
  };
  /** The subnets that an operator lists fit in one page. */
  DescribeSubnets: { input: { readonly Filters: readonly Ec2Filter[] }; output: { readonly Subnets?: readonly Ec2Subnet[] | undefined } };
  /** Without MaxResults, EC2 returns all tables. */
  DescribeRouteTables: { input: { readonly Filters: readonly Ec2Filter[] }; output: { readonly RouteTables?: readonly RouteTable[] } };
  DescribeLaunchTemplateVersions: {
    input: { readonly LaunchTemplateId?: string; readonly LaunchTemplateName?: string; readonly Versions: readonly string[] };
    output: {
      readonly LaunchTemplateVersions?: readonly { readonly LaunchTemplateData?: TemplateData | undefined }[] | undefined;
    };
  };
  AuthorizeSecurityGroupIngress: { input: { readonly GroupId: string; readonly IpPermissions: readonly IpPermission[] }; output: object };
  DeleteSecurityGroup: { input: { readonly GroupId: string }; output: object };
  AllocateAddress: {
    input: DryRun & { readonly Domain: 'vpc'; readonly TagSpecifications: readonly TagSpecification[] };
    output: { readonly AllocationId?: string | undefined; readonly PublicIp?: string | undefined };
  };
  AssociateAddress: {
    input: { readonly AllocationId: string; readonly InstanceId: string; readonly AllowReassociation: false };
    output: object;
  };
  /** EC2 does not paginate this action. */
  DescribeAddresses: {
    input: { readonly Filters?: readonly Ec2Filter[] };
    output: { readonly Addresses?: readonly ElasticIp[] | undefined };
  };
  DescribeVolumes: {
    input: Paged & { readonly Filters: readonly Ec2Filter[] };
    output: Page & { readonly Volumes?: readonly Volume[] | undefined };
  };
  DeleteVolume: { input: { readonly VolumeId: string }; output: object };
  DisassociateAddress: { input: { readonly AssociationId: string }; output: object };
  ReleaseAddress: { input: { readonly AllocationId: string }; output: object };
  DescribeAvailabilityZones: {
    input: object;
    output: {
      readonly AvailabilityZones?: readonly { readonly ZoneName?: string | undefined; readonly State?: string | undefined }[] | undefined;
    };
  };
  DescribeInstanceTypeOfferings: {
    input: Paged & { readonly LocationType: 'availability-zone'; readonly Filters: readonly Ec2Filter[] };
    output: Page & {
      readonly InstanceTypeOfferings?:
        | readonly { readonly InstanceType?: string | undefined; readonly Location?: string | undefined }[]
        | undefined;
    };
  };
  DescribeSpotPriceHistory: {
    input: Paged & { readonly StartTime: Date; readonly InstanceTypes: readonly string[]; readonly ProductDescriptions: readonly string[] };
    output: Page & {
      readonly SpotPriceHistory?:
        | readonly { readonly InstanceType?: string | undefined; readonly SpotPrice?: string | undefined }[]
        | undefined;
    };
  };
  DescribeImages: {
    input: { readonly ImageIds: readonly string[] };
    output: { readonly Images?: readonly Ec2Image[] | undefined };
  };
  DescribeAccountAttributes: {
    input: { readonly AttributeNames: readonly string[] };
    output: {
      readonly AccountAttributes?:
        | readonly {
            readonly AttributeName?: string | undefined;
            readonly AttributeValues?: readonly { readonly AttributeValue?: string | undefined }[] | undefined;
          }[]
        | undefined;
    };
  };
}

export type ActionName = keyof Ec2Actions;

/** Sends one request without retries. Rejects with an error whose `name` is the AWS or network error code. */
export type SendToEc2 = <Name extends ActionName>(name: Name, input: Ec2Actions[Name]['input']) => Promise<Ec2Actions[Name]['output']>;

/** Receives the server time of each EC2 response. */
export type OnProviderTime = (wallMs: number) => void;

export const tagOf = (tags: readonly Ec2Tag[] | undefined, key: string): string | undefined => tags?.find((tag) => tag.Key === key)?.Value;
