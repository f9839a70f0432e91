// Parses the settings that may follow the count of an `--on` value, as in `aws:us-east-1:c7i.large=10,address=none,label=team=qa`.
// They adapt one request to a company's network and policies. A setting that the provider would ignore is an error.

import { isIPv4 } from 'node:net';
import * as z from 'zod';
import { suggestion } from '../node/base/suggest.ts';
import { bitrateSchema, sizeSchema } from '../node/plan/option-schemas.ts';
import { type CloudLaunchRequest, type InstancePolicy, NO_FIREWALL } from './cloud.ts';
import { TAG_RULES } from './custom-tags.ts';

/** What the user knows about the instances, in place of the provider's table or an assumption. Only estimates use it. */
export interface StatedValues {
  readonly cores?: number;
  readonly memoryBytes?: number;
  readonly bandwidthBps?: number;
  readonly usdPerHour?: number;
  readonly egressUsdPerGB?: number;
}

export interface RequestSettings extends InstancePolicy {
  readonly stated?: StatedValues;
  /** Overrides --reserve-addresses. */
  readonly address?: CloudLaunchRequest['address'];
  /** Overrides --image. */
  readonly image?: string;
}

export interface SettingsError {
  readonly reason: string;
  readonly hint: string;
}

interface Setting {
  /** If absent, the setting applies to every provider. */
  readonly clouds?: readonly string[];
  readonly isRepeatable?: boolean;
  hint(cloud: string): string;
  /** Returns the fields that change, or null if the value is invalid. */
  parse(value: string, earlier: RequestSettings, cloud: string): RequestSettings | null;
}

const VM_CLOUDS = ['aws', 'gce', 'openstack', 'rackspace'];
const GCE_NAME = /^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/;
const FIREWALL_NAMES: Readonly<Record<string, { readonly pattern: RegExp; readonly hint: string }>> = {
  aws: { pattern: /^sg-[0-9a-f]{1,17}$/, hint: 'use the ID of a security group, as in firewall=sg-0123abcd' },
  gce: { pattern: GCE_NAME, hint: `use the name of a firewall rule, or firewall=${NO_FIREWALL}` },
};

const including = (values: readonly string[] | undefined, value: string): string[] => [...new Set([...(values ?? []), value])];

const statedSetting = (key: keyof StatedValues, schema: z.ZodType<number, string>, hint: string, clouds?: readonly string[]): Setting => ({
  ...(clouds && { clouds }),
  hint: () => hint,
  parse(text, { stated }) {
    const { data } = schema.safeParse(text);
    return data === undefined ? null : { stated: { ...stated, [key]: data } };
  },
});

const coresSchema = z
  .string()
  .regex(/^[1-9]\d{0,3}$/)
  .transform(Number);
const usdSchema = z
  .string()
  .regex(/^\d{1,5}(\.\d+)?$/)
  .transform(Number);

const SETTINGS: Readonly<Record<string, Setting>> = {
  address: {
    clouds: VM_CLOUDS,
    hint: () => 'use address=none, address=ephemeral or address=reserved, or else address=IP for each existing IPv4 address',
    parse(value, { address, existingAddresses }) {
      if (address !== undefined && existingAddresses === undefined) return null;
      if (isIPv4(value)) return { address: 'reserved', existingAddresses: including(existingAddresses, value) };
      return value === 'none' || value === 'ephemeral' || value === 'reserved' ? { address: value } : null;
    },
  },
  firewall: {
    clouds: VM_CLOUDS,
    isRepeatable: true,
    hint: (cloud) => FIREWALL_NAMES[cloud]?.hint ?? 'use the name or ID of a security group',
    parse: (name, { firewalls }, cloud) =>
      (FIREWALL_NAMES[cloud]?.pattern ?? /./).test(name) ? { firewalls: including(firewalls, name) } : null,
  },
  'allow-from': {
    clouds: VM_CLOUDS,
    isRepeatable: true,
    hint: () => 'use an IPv4 address or range, as in allow-from=10.0.0.0/8',
    parse(value, { allowFrom }) {
      const [, address = '', bits = '32'] = /^([\d.]+)(?:\/([12]?\d|3[0-2]))?$/.exec(value) ?? [];
      return isIPv4(address) ? { allowFrom: including(allowFrom, `${address}/${bits}`) } : null;
    },
  },
  image: {
    clouds: [...VM_CLOUDS, 'k8s'],
    hint: () => 'name an image, as with --image',
    parse: (image) => (image === '' ? null : { image }),
  },
  label: {
    clouds: VM_CLOUDS,
    isRepeatable: true,
    hint: (cloud) => `use label=NAME=VALUE with ${tagRulesOf(cloud).summary}; names must differ, and must not begin with quilt-`,
    parse(text, { labels = {} }, cloud) {
      const [, name = '', value = ''] = /^([^=]+)=(.*)$/.exec(text) ?? [];
      const rules = tagRulesOf(cloud);
      const isAvailable = !name.startsWith('quilt-') && !Object.hasOwn(labels, name) && Object.keys(labels).length < rules.countMax;
      return isAvailable && rules.name.test(name) && rules.value.test(value) ? { labels: { ...labels, [name]: value } } : null;
    },
  },
  'network-tag': {
    clouds: ['gce'],
    isRepeatable: true,
    hint: () => 'use up to 63 lowercase letters, digits and hyphens, beginning with a letter',
    parse: (tag, { networkTags }) => (GCE_NAME.test(tag) ? { networkTags: including(networkTags, tag) } : null),
  },
  'secure-boot': {
    clouds: ['gce'],
    hint: () => 'use secure-boot or secure-boot=false',
    parse: (value) => (['', 'true', 'false'].includes(value) ? { hasSecureBoot: value !== 'false' } : null),
  },
  arch: {
    hint: () => 'use arch=x64 or arch=arm64',
    parse: (value) => (['x64', 'amd64', 'arm64'].includes(value) ? { arch: value === 'arm64' ? value : 'amd64' } : null),
  },
  cores: statedSetting('cores', coresSchema, 'use the number of vCPUs, as in cores=8'),
  memory: statedSetting(
    'memoryBytes',
    sizeSchema.refine((bytes) => bytes > 0),
    'use a size, as in memory=16GiB',
  ),
  bandwidth: statedSetting('bandwidthBps', bitrateSchema, 'use the sustained rate in each direction, as in bandwidth=10Gbit'),
  price: statedSetting('usdPerHour', usdSchema, 'use the USD for an hour of one instance, as in price=0.25', VM_CLOUDS),
  'egress-price': statedSetting(
    'egressUsdPerGB',
    usdSchema,
    'use the USD for a GB of outbound traffic, as in egress-price=0.09',
    VM_CLOUDS,
  ),
};

const tagRulesOf = (cloud: string) => TAG_RULES[cloud === 'aws' || cloud === 'gce' ? cloud : 'openstack'];

export function parseRequestSettings(cloud: string, text: string): RequestSettings | SettingsError {
  const supported = Object.keys(SETTINGS).filter((name) => SETTINGS[name]?.clouds?.includes(cloud) ?? true);
  const seen = new Set<string>();
  let settings: RequestSettings = {};
  for (const word of text.split(',')) {
    const [name = '', ...valueParts] = word.split('=');
    const setting = supported.includes(name) ? SETTINGS[name] : undefined;
    if (/@(spot\+?|on-demand)$/.test(word))
      return { reason: 'the market must directly follow the count', hint: 'for example aws:us-east-1:c7i.large=10@spot,address=none' };
    if (/^(\d+\.|sg-)/.test(word))
      return {
        reason: `'${word}' lacks the name of its setting`,
        hint: 'repeat the name for each value, as in address=A,address=B or firewall=A,firewall=B or allow-from=A,allow-from=B',
      };
    if (setting === undefined) return { reason: `${cloud} has no setting '${name}'`, hint: suggestion(name, supported) };
    const value = valueParts.join('=');
    const isRepeatable = setting.isRepeatable || (name === 'address' && isIPv4(value));
    if (seen.has(name) && !isRepeatable) return { reason: `${name} is set twice`, hint: 'remove one of them' };
    const changes = setting.parse(value, settings, cloud);
    if (changes === null) return { reason: `'${word}' is not valid`, hint: setting.hint(cloud) };
    settings = { ...settings, ...changes };
    seen.add(name);
  }
  if (settings.firewalls !== undefined && settings.allowFrom !== undefined)
    return {
      reason: 'allow-from cannot be combined with firewall, because an existing firewall is never changed',
      hint: 'remove one of them',
    };
  return settings;
}

/** Returns the text that follows the count, in which each setting begins with a comma. */
export function formatRequestSettings(settings: RequestSettings = {}): string {
  const { cores, memoryBytes, bandwidthBps, usdPerHour, egressUsdPerGB } = settings.stated ?? {};
  const valuesByName = {
    address: settings.existingAddresses ?? settings.address,
    firewall: settings.firewalls,
    'allow-from': settings.allowFrom,
    image: settings.image,
    label: Object.entries(settings.labels ?? {}).map((pair) => pair.join('=')),
    'network-tag': settings.networkTags,
    'secure-boot': settings.hasSecureBoot,
    arch: settings.arch,
    cores,
    memory: memoryBytes && `${memoryBytes / 2 ** 30}GiB`,
    bandwidth: bandwidthBps && `${bandwidthBps / 1e6}Mbit`,
    price: usdPerHour,
    'egress-price': egressUsdPerGB,
  };
  return Object.entries(valuesByName)
    .flatMap(([name, values = []]) => [values].flat().map((value) => `,${name}=${value}`))
    .join('');
}
