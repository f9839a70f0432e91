// A minimal client for the EC2 Query API, written from its documentation. It lets tests use the mock EC2 without the
// AWS SDK, and provides an independent parser for the mock's responses. Its signature is well-formed but not valid. As
// in the SDK, an error's name is the AWS error code.

import type { OnProviderTime, SendToEc2 } from '../../../bootstrap/clouds/aws/api-types.ts';

export interface MinimalEc2ClientInit {
  readonly url: string;
  readonly region: string;
  readonly keyId: string;
  readonly onProviderTime?: OnProviderTime;
}

/** Members whose wire names differ from their API names. */
const REQUEST_WIRE_NAMES: Readonly<Record<string, string>> = {
  InstanceIds: 'InstanceId',
  Filters: 'Filter',
  Values: 'Value',
  TagSpecifications: 'TagSpecification',
  Tags: 'Tag',
  Groups: 'SecurityGroupId',
  NetworkInterfaces: 'NetworkInterface',
  ImageIds: 'ImageId',
  AttributeNames: 'AttributeName',
  Versions: 'LaunchTemplateVersion',
  InstanceTypes: 'InstanceType',
  ProductDescriptions: 'ProductDescription',
  Description: 'GroupDescription',
};
const RESPONSE_MEMBER_NAMES: Readonly<Record<string, string>> = {
  reservationSet: 'Reservations',
  instancesSet: 'Instances',
  instanceState: 'State',
  zoneState: 'State',
  tagSet: 'Tags',
  ipAddress: 'PublicIpAddress',
  securityGroupInfo: 'SecurityGroups',
  subnetSet: 'Subnets',
  launchTemplateVersionSet: 'LaunchTemplateVersions',
  addressesSet: 'Addresses',
  volumeSet: 'Volumes',
  status: 'State',
  imagesSet: 'Images',
  availabilityZoneInfo: 'AvailabilityZones',
  instanceTypeOfferingSet: 'InstanceTypeOfferings',
  accountAttributeSet: 'AccountAttributes',
  attributeValueSet: 'AttributeValues',
  spotPriceHistorySet: 'SpotPriceHistory',
};

export function minimalEc2Client({ url, region, keyId, onProviderTime }: MinimalEc2ClientInit): SendToEc2 {
  const send = async (name: string, input: object): Promise<unknown> => {
    const form = new URLSearchParams({ Action: name, Version: '2016-11-15' });
    flatten(form, '', input);
    const response = await fetch(url, {
      method: 'POST',
      body: form.toString(),
      signal: AbortSignal.timeout(10_000),
      headers: {
        'content-type': 'application/x-www-form-urlencoded',
        'x-amz-date': '20270115T080000Z',
        authorization: `AWS4-HMAC-SHA256 Credential=${keyId}/20270115/${region}/ec2/aws4_request, SignedHeaders=host;x-amz-date, Signature=${'0'.repeat(64)}`,
      },
    }).catch((error: Error & { cause?: { code?: string } }) => {
      throw Object.assign(new Error(error.message), { code: error.cause?.code ?? 'ECONNRESET' });
    });
    const xml = await response.text();
    if (response.ok) onProviderTime?.(Date.parse(response.headers.get('date') ?? ''));
    if (response.ok) return readXml(xml);
    const [, code = 'UnknownError'] = /<Code>([^<]*)<\/Code>/.exec(xml) ?? [];
    const [, message = ''] = /<Message>([^<]*)<\/Message>/.exec(xml) ?? [];
    const headers = { date: response.headers.get('date') ?? '' };
    throw Object.assign(new Error(message), { name: code, $metadata: { httpStatusCode: response.status }, $response: { headers } });
  };
  return send as unknown as SendToEc2;
}

function flatten(form: URLSearchParams, prefix: string, value: unknown): void {
  if (value === undefined) return;
  if (Array.isArray(value)) {
    for (const [index, each] of value.entries()) flatten(form, `${prefix}.${index + 1}`, each);
    return;
  }
  if (value instanceof Date) return void form.set(prefix, value.toISOString());
  if (typeof value !== 'object' || value === null) return void form.set(prefix, String(value));
  for (const [key, each] of Object.entries(value))
    flatten(form, `${prefix === '' ? '' : `${prefix}.`}${REQUEST_WIRE_NAMES[key] ?? key}`, each);
}

/** Parses the children of the root element. */
function readXml(xml: string): unknown {
  const tokens = xml.match(/<[^>]+>|[^<]+/g) ?? [];
  let at = tokens.findIndex((token) => /^<[A-Z]/.test(token)) + 1;
  const read = (): unknown => {
    const fields: Record<string, unknown> = {};
    const items: unknown[] = [];
    let content = '';
    for (let token = tokens[at++]; token !== undefined && !token.startsWith('</'); token = tokens[at++]) {
      if (!token.startsWith('<')) {
        content += token;
        continue;
      }
      const tag = token.slice(1, -1).split(' ')[0] as string;
      const value = read();
      if (tag === 'item') items.push(value);
      // An empty list and an empty string look the same on the wire, so lists are recognized by name.
      else fields[RESPONSE_MEMBER_NAMES[tag] ?? tag[0]?.toUpperCase() + tag.slice(1)] = value === '' && /Set$|Info$/.test(tag) ? [] : value;
    }
    if (items.length > 0) return items;
    if (Object.keys(fields).length > 0) return fields;
    return content.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&');
  };
  return read();
}
