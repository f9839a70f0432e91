// Fault `dependency`: makes a data store or message broker unreachable, by name. On a client's host it affects only
// that host; on the service's own host it affects all its clients. The built-in ports are the client ports, plain and
// TLS, so cluster members can still reach each other.

import * as z from 'zod';
import { suggestion } from '../../base/suggest.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { blockService, missingModePrerequisite } from '../scout/network/drops.ts';
import {
  modeSchema,
  modeText,
  peersSchema,
  peersText,
  portsSchema,
  protocolSchema,
  serviceText,
  trafficScopeOf,
  withinSchema,
  withinText,
} from '../scout/network/options.ts';
import { withShortForm } from '../short-form.ts';

const KNOWN_PORTS = new Map<string, (number | string)[]>([
  ['cassandra', [9042, 9142, 9160]],
  ['consul', ['8500-8503']],
  ['couchbase', ['8091-8097', 11207, 11210, '18091-18097']],
  ['elasticsearch', [9200]],
  ['etcd', [2379]],
  ['kafka', [9092, 9093]],
  ['memcached', [11211]],
  ['mongodb', [27017]],
  ['mysql', [3306]],
  ['nats', [4222]],
  ['postgres', [5432]],
  ['rabbitmq', [5671, 5672]],
  ['redis', [6379]],
  ['zookeeper', [2181, 2281]],
]);

const options = withShortForm(
  'name',
  z.string(),
  z.strictObject({
    name: nameSchema.describe(`The service. Any name but these requires \`ports\`: ${[...KNOWN_PORTS.keys()].join(', ')}.`),
    ports: portsSchema
      .optional()
      .describe('Ports and ranges of the service. The default is the client ports of `name`, which `plan` shows.'),
    protocol: protocolSchema.default('tcp').describe('Transport protocol of the service.'),
    peers: peersSchema.prefault('all'),
    mode: modeSchema.default('silent'),
    within: withinSchema,
  }),
).transform((input, context) => {
  const { name } = input;
  const ports = input.ports ?? portsSchema.safeParse(KNOWN_PORTS.get(name.toLowerCase())).data;
  if (ports !== undefined) return { ...input, ports };
  context.addIssue(`no default ports for ${name}: use { name: ${name}, ports: ... }; ${suggestion(name, [...KNOWN_PORTS.keys()])}`);
  return z.NEVER;
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'dependency',
  actor: 'scout',
  summary: 'makes a named data store or broker time out or refuse connections',
  details: 'If the service runs on the host, it is unreachable for all clients. Loopback traffic is affected too.',
  options,
  example: 'zookeeper',
  hitUnit: 'packets',
  describe(service) {
    const peersSuffix = service.peers === 'all' ? '' : ` at ${peersText(service.peers)}`;
    return `${service.name} (${serviceText(service)}${peersSuffix}) ${modeText(service.mode)}${withinText(service)}`;
  },
  scope: trafficScopeOf,
  missingPrerequisite: missingModePrerequisite,
  changes: (service, context) => blockService(service, service.mode, context),
};
