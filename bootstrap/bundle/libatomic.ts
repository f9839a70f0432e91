// Node needs GCC's libatomic, which minimal images lack and npm does not have. A bundle therefore carries this computer's copy.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { HOST_PLATFORM, type Platform, unameOf } from './platform.ts';

export const LIBATOMIC = 'libatomic.so.1';

/** Its entry in the SBOM. The file does not state its version. */
export const LIBATOMIC_COMPONENT = {
  type: 'library',
  'bom-ref': 'pkg:generic/libatomic',
  name: 'libatomic',
  purl: 'pkg:generic/libatomic',
  licenses: [{ expression: 'GPL-3.0-or-later WITH GCC-exception-3.1' }],
  externalReferences: [{ type: 'vcs', url: 'https://gcc.gnu.org/git/gcc.git' }],
};

/** Looks in Debian's folders for a platform, and for this computer's also in those of other distributions and of a running bundle. */
export function findLibatomic(platform: Platform): string | undefined {
  const triplet = `${unameOf(platform).replace('Linux ', '')}-linux-gnu`;
  const ownFolders = platform === HOST_PLATFORM ? ['/usr/lib64', '/usr/lib', dirname(process.execPath)] : [];
  const folders = [`/usr/lib/${triplet}`, `/usr/${triplet}/lib`, ...ownFolders];
  // The library of Alpine Linux is built for musl.
  return existsSync('/etc/alpine-release') ? undefined : folders.map((folder) => join(folder, LIBATOMIC)).find(existsSync);
}

/** Returns the LD_LIBRARY_PATH that this runtime needs, if it is from a bundle and the machine has no library of its own. */
export function runtimeLibraryPath(): string | undefined {
  const folder = dirname(process.execPath);
  return findLibatomic(HOST_PLATFORM) === join(folder, LIBATOMIC) ? folder : undefined;
}
