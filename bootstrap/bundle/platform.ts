// Names the platforms for which a program bundle can be packed. Providers, npm and `uname` each have their own names.

import { machine, type } from 'node:os';

export const ARCHITECTURES = ['amd64', 'arm64'] as const;
/** As providers and Kubernetes write it. */
export type Architecture = (typeof ARCHITECTURES)[number];

/** A system and an architecture as npm writes them, such as `linux-x64`. */
export type Platform = `${string}-${string}`;

export const HOST_PLATFORM: Platform = `${process.platform}-${process.arch}`;

export const linuxPlatform = (architecture: Architecture): Platform => (architecture === 'amd64' ? 'linux-x64' : 'linux-arm64');

/** Returns the architecture for a request that does not determine one. The CPU of a Mac says nothing about its owner's servers. */
export const defaultArchitecture = (host = HOST_PLATFORM): Architecture => (host === 'linux-arm64' ? 'arm64' : 'amd64');

const UNAMES: Readonly<Record<Platform, string>> = {
  'linux-x64': 'Linux x86_64',
  'linux-arm64': 'Linux aarch64',
};

/** Returns the output of `uname -sm`. A platform other than those of instances is always this computer's. */
export const unameOf = (platform: Platform): string => UNAMES[platform] ?? `${type()} ${machine()}`;

/** Returns the npm packages with the native addons, without which media costs twice the CPU and data channels fail. */
export const addonPackagesOf = (platform: Platform): string[] => [
  `@koromix/koffi-${platform}`,
  `@node-datachannel/${platform}${platform.startsWith('linux-') ? '-gnu' : ''}`,
];

/** The parts of a bundle that depend on the platform. */
export interface Runtime {
  readonly platform: Platform;
  /** The Node executable. */
  readonly path: string;
  /** A copy of libatomic for machines that lack it. */
  readonly libatomicPath?: string;
  /** The folders of the addons by package name. If absent, those that are installed with the program are packed. */
  readonly addons?: ReadonlyMap<string, string>;
}
