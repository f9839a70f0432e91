// Declares ffmpeg for a group whose verdict depends on decoded video. Without it, the group runs, but verifies less.

import type { MachineNeeds } from '../../../api/machine-needs.ts';
import { FFMPEG } from '../../../base/programs/known-programs.ts';
import { MARKED_CLIP } from '../clip/options.ts';
import type { PicturesOption } from './options.ts';

export function decoderNeeds(options: { readonly pictures?: PicturesOption }): MachineNeeds {
  // Each endpoint type names its clip under another key.
  const hasVisualMarks = JSON.stringify(options).includes(`"${MARKED_CLIP}"`);
  return options.pictures || hasVisualMarks ? { programs: [{ ...FFMPEG, loss: 'its received pictures would not be checked' }] } : {};
}
