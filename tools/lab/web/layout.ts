// The names, addresses and ports of the web lab. They can be fixed, because the lab has a network namespace of its own.

export const PORTS = { plain: 9000, tls: 9443, origin: 9090, testTarget: 9091, proxy: 3128 } as const;

/** The addresses on which nginx serves the plain and the TLS port. */
export const SERVER_ADDRESSES = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'] as const;
const REFUSING_ADDRESS = '127.0.0.5';
/** The source address of the forward proxy, by which the access log shows that a request went through it. */
export const PROXY_ADDRESS = '127.0.0.9';

export const HOSTS = { address: '127.0.0.1', name: 'one.test', several: 'four.test', failover: 'failover.test' } as const;
/** The name server never responds to a query for this name. */
export const UNANSWERED_NAME = 'unanswered.test';
export const NAME_SERVER_DELAY_MS = 20;

export const ZONE: Readonly<Record<string, readonly string[]>> = {
  [HOSTS.name]: [HOSTS.address],
  [HOSTS.several]: SERVER_ADDRESSES,
  [HOSTS.failover]: [REFUSING_ADDRESS, HOSTS.address],
};

/** What the origin does with the path /CLIENT/BEHAVIOR. The last three affect every third request of each client. */
export const BEHAVIORS = ['healthy', 'slow', 'hanging', 'resetting', 'truncating'] as const;
export type Behavior = (typeof BEHAVIORS)[number];

/** On the manual's ports, nginx serves the test target, and the subnet of the address selects how it treats GET requests. */
export const MANUAL_SUBNETS = { healthy: '127.0.1', hanging: '127.0.2', down: '127.0.3' } as const;
