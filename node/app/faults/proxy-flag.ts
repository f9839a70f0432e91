// The flag `--proxy` of `run` and `scout`, which stands for a scout file with only these proxies. The user who passes it owns the
// host, so it also allows their faults.

import { InvalidArgumentError, Option } from 'commander';
import { addressText } from '../../base/host-port.ts';
import { proxySchema } from '../../faults/scout/proxy/definition.ts';
import { MONITOR_ONLY, type ScoutFile } from '../../faults/scout/scout-file.ts';
import { nameSchema } from '../../plan/option-schemas.ts';

export type ProxyFlag = ScoutFile['proxies'];

const FAULT_MS_MAX = 24 * 3_600_000;
const CONCURRENT_MAX = 16;

/** The part after the name is that of `ssh -L`. */
function parseProxy(text: string, previous: ProxyFlag = {}): ProxyFlag {
  const [, name = '', listen, upstream] = /^([^=]+)=(.+):((?:\[[^\]]+\]|[^:\]]+):\d+)$/.exec(text) ?? [];
  if (!nameSchema.safeParse(name).success)
    throw new InvalidArgumentError('expected NAME=[ADDRESS:]PORT:HOST:PORT, such as redis=16379:localhost:6379');
  if (Object.hasOwn(previous, name)) throw new InvalidArgumentError(`two proxies are named ${name}`);
  const parsed = proxySchema.safeParse({ listen, upstream });
  if (!parsed.success) throw new InvalidArgumentError(parsed.error.issues.map(({ message }) => message).join('; '));
  return { ...previous, [name]: parsed.data };
}

export const proxyOption = (): Option =>
  new Option(
    '--proxy <name=port:host:port>',
    'forward a local port to a dependency, and allow proxy faults on it, such as redis=16379:localhost:6379; repeatable',
  ).argParser(parseProxy);

export const proxyArgs = (proxies: ProxyFlag): string[] =>
  Object.entries(proxies).flatMap(([name, { listen, upstream }]) => ['--proxy', `${name}=${addressText(listen)}:${addressText(upstream)}`]);

export const scoutFileOfProxies = (proxies: ProxyFlag): ScoutFile => ({
  ...MONITOR_ONLY,
  proxies,
  allow: { ...MONITOR_ONLY.allow, faults: ['proxy'], proxies: 'all', maxDuration: FAULT_MS_MAX, maxConcurrent: CONCURRENT_MAX },
});
