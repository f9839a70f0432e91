// Finds out before a launch whether the proxy will let this machine reach a committee. The instances have no addresses
// yet, so the proxy is asked for a tunnel to an address that no host has. A proxy applies its rules before it connects,
// so it refuses at once, whereas a timeout or a gateway error means that it tried.

import { addressModeOf, type InstanceRequest } from '../../../bootstrap/launch-request.ts';
import { refuseUnlessIgnored } from '../../../bootstrap/validation-notes.ts';
import { HTTPS_PORT, openTunnel, type TunnelError } from '../../adapters/proxies/tunnel.ts';
import { activeProxies } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { isSocks, tunnelProxyFor } from '../../base/proxy-settings.ts';
import { localAddressToward } from '../../protocols/media/udp/local-address.ts';
import { isCloudCommittee } from './requests.ts';
import type { LaunchFlags, RawLaunchFlags } from './types.ts';

/** Reserved for documentation (RFC 5737). */
const TEST_ADDRESS = '192.0.2.1';
const REFUSAL_MS_MAX = 2_000;

/** Returns the `proxiedPort` of a launch, or undefined if it uses no proxy. */
export function chooseProxiedPort({ meshPort = HTTPS_PORT, bundlePort }: RawLaunchFlags): number | undefined {
  const { https = null, bypass = [] } = activeProxies()?.settings ?? {};
  const usesProxy = https !== null && !isSocks(https) && !bypass.includes('*');
  return usesProxy && meshPort !== bundlePort ? meshPort : undefined;
}

/** Prints what does not prevent the launch. */
export async function proxyProblems(
  requests: readonly InstanceRequest[],
  { proxiedPort, ignoreChecks }: LaunchFlags,
): Promise<readonly Problem[]> {
  const committee = requests.filter(isCloudCommittee);
  if (proxiedPort === undefined || committee.length === 0) return [];
  // The floating addresses of a company's own OpenStack are often private.
  const hasPublicAddresses = committee.every((request) => request.cloud !== 'openstack' && addressModeOf(request, false) !== 'none');
  const checked = await checkCommitteeProxy(proxiedPort, hasPublicAddresses);
  if (!checked.ok) return refuseUnlessIgnored({ ignoresChecks: ignoreChecks }, checked.problems, err);
  for (const line of checked.value) err(line);
  return [];
}

/**
 * Returns the lines to print. Fails with QUILT_PROXY_REFUSED only if a direct connection is impossible too, which can be
 * known if the committee has public addresses.
 */
export async function checkCommitteeProxy(port: number, hasPublicAddresses: boolean): Promise<Result<string[]>> {
  const settings = activeProxies()?.settings;
  const proxy = settings === undefined ? null : tunnelProxyFor(settings, TEST_ADDRESS, port);
  if (proxy === null) return ok([]);
  const portLine = `the committee listens on TCP port ${port}, where this machine reaches it through the proxy ${proxy.host}`;
  const error = await openTunnel(proxy, { host: TEST_ADDRESS, port }, undefined, REFUSAL_MS_MAX).then(
    (socket) => void socket.destroy(),
    (failure: TunnelError) => failure,
  );
  if (error === undefined)
    return ok([portLine, 'warning: the proxy seems to inspect tunnels; it must exempt the committee, whose traffic is not TLS']);
  const { outcome } = error;
  if (outcome === 'silent' || (outcome !== 'unreachable' && outcome >= 500)) return ok([portLine]);
  const reason = outcome === 403 ? `${proxy.host} refused a tunnel to the test address ${TEST_ADDRESS}:${port}` : error.message;
  const message = `the committee cannot be reached through the proxy: ${reason}`;
  const hint =
    port === HTTPS_PORT
      ? `the proxy must allow CONNECT to port ${port} of IP addresses; otherwise launch from a host in the cloud (docs/operate/proxies.md)`
      : `omit --mesh-port, so that the committee listens on port ${HTTPS_PORT}`;
  const mayConnectDirectly = !hasPublicAddresses || (await localAddressToward(TEST_ADDRESS, port).then(Boolean, () => false));
  if (!mayConnectDirectly) return fail({ code: 'QUILT_PROXY_REFUSED', message, hint });
  return ok([`warning: ${message}; the launch fails unless this machine can connect to TCP port ${port} directly`, hint]);
}
