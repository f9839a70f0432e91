// The --arch flag of the commands that pack the program for machines that they do not know.

import { InvalidArgumentError, Option } from 'commander';
import { ARCHITECTURES, HOST_PLATFORM, linuxPlatform, type Platform } from '../../../bootstrap/bundle/platform.ts';

export interface ArchFlag {
  readonly arch?: readonly Platform[];
}

function parsePlatform(name: string): Platform {
  const architecture = ARCHITECTURES.find((each) => each === name);
  if (architecture === undefined) throw new InvalidArgumentError('expected amd64, arm64 or amd64,arm64');
  return linuxPlatform(architecture);
}

export const archOption = (subject: string): Option =>
  new Option(
    '--arch <names>',
    `pack ${subject} for Linux on amd64, arm64 or amd64,arm64 (default: the platform of this machine)`,
  ).argParser((text: string, earlier: readonly Platform[] = []) => [...new Set([...earlier, ...text.split(',').map(parsePlatform)])]);

export const platformsOf = ({ arch }: ArchFlag): readonly Platform[] => arch ?? [HOST_PLATFORM];
