// The image that Asterisk runs from. Debian 11 is the last stable release that has its packages.

import type { DebianRecipe } from './boot/debian.ts';

export const ASTERISK_IMAGE: DebianRecipe = { name: 'asterisk', suite: 'bullseye', packages: ['asterisk', 'asterisk-ooh323'] };

/** The tests start it through the image's x64 loader. */
export const canRunAsterisk = process.platform === 'linux' && process.arch === 'x64';
