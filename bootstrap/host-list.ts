// Parses the hosts of `--on ssh:lab1,load@lab2:2222`, which needs no inventory file. The list itself, after an @, serves as
// the region of the request, so the launch record is enough for `reap` to find the hosts again.

export const SSH = 'ssh';

export interface ListedHost {
  readonly host: string;
  /** For these two, null leaves the choice to the ssh configuration. */
  readonly user: string | null;
  readonly port: number | null;
}

/** No part may begin with '-', which ssh would parse as an option. */
const DESTINATION = /^(?:([a-z_][\w.-]{0,31})@)?(?:([a-z0-9][\w.-]{0,239})|\[([0-9a-f:.]{2,45})\])(?::([1-9]\d{0,4}))?$/i;

export const isHostList = (region: string): boolean => region.startsWith('@');

/** Messages name listed hosts as the user wrote them. Records and JSON keep the @. */
export const regionText = (region: string): string => region.replace(/^@/, '');
export const placeText = (place: string): string => place.replace(/^ssh @/, 'ssh ');
export const formatRegion = ({ cloud, region }: { readonly cloud: string; readonly region: string }): string =>
  `${cloud} ${regionText(region)}`;

export const nameOfListedHost = ({ host, port }: ListedHost): string => (port === null ? host : `${host}:${port}`);

function parseDestination(text: string): ListedHost | null {
  const [, user = null, name, address, port] = DESTINATION.exec(text) ?? [];
  const host = name ?? address;
  if (host === undefined || Number(port) > 65_535) return null;
  return { host, user, port: port === undefined ? null : Number(port) };
}

/** Returns null unless the region is a list of valid and distinct hosts. */
export function parseHostList(region: string): readonly ListedHost[] | null {
  if (!isHostList(region)) return null;
  const hosts = region.slice(1).split(',').map(parseDestination);
  if (!hosts.every((host) => host !== null)) return null;
  return new Set(hosts.map(nameOfListedHost)).size === hosts.length ? hosts : null;
}
