// The types of the EC2 actions that the IAM policy allows, derived from those of the AWS SDK. Only sdk.ts loads the SDK itself.

import type * as Sdk from '@aws-sdk/client-ec2';
import type { permissionRows } from './permissions.ts';

/** Makes a type of the SDK read-only, and widens its enumerations, because EC2 adds values such as instance types over time. */
type Widened<T> = T extends string ? string : T extends Date ? T : { readonly [Key in keyof T]: Widened<T[Key]> };

export type Ec2Tag = Widened<Sdk.Tag>;
export type TagSpecification = Widened<Sdk.TagSpecification>;
export type Ec2Filter = Widened<Sdk.Filter>;
export type Ec2Instance = Widened<Sdk.Instance>;
export type RouteTable = Widened<Sdk.RouteTable>;
export type SecurityGroup = Widened<Sdk.SecurityGroup>;
export type IpPermission = Widened<Sdk.IpPermission>;
export type ElasticIp = Widened<Sdk.Address>;
export type Volume = Widened<Sdk.Volume>;
export type BlockDevice = Widened<Sdk.BlockDeviceMapping>;
export type LaunchTemplate = Widened<Sdk.LaunchTemplateSpecification> & { readonly Version: string };
export type TemplateData = Widened<Sdk.ResponseLaunchTemplateData>;
export type RunInstancesInput = Ec2Input<'RunInstances'>;

type NameOf<Action> = Action extends `ec2:${infer Name}` ? Name : never;
export type ActionName = NameOf<(typeof permissionRows)[number]['action']>;

/** The last overload of each method takes the input, options, and a callback that receives the output. */
type MethodParameters<Name extends ActionName> = Parameters<Sdk.EC2[Uncapitalize<Name>]>;
export type Ec2Input<Name extends ActionName> = Widened<MethodParameters<Name>[0]>;
export type Ec2Output<Name extends ActionName> = Widened<NonNullable<Parameters<MethodParameters<Name>[2]>[1]>>;

/** Sends one request without retries. Rejects with an error whose `name` is the AWS or network error code. */
export type SendToEc2 = <Name extends ActionName>(name: Name, input: Ec2Input<Name>) => Promise<Ec2Output<Name>>;

/** Receives the server time of each EC2 response. */
export type OnProviderTime = (wallMs: number) => void;

export const tagOf = (tags: readonly Ec2Tag[] | undefined, key: string): string | undefined => tags?.find((tag) => tag.Key === key)?.Value;
