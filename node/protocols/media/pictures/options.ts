// Schema of the option `pictures`, which `webrtc`, `sip`, `h323` and `rtp` share.

import * as z from 'zod';

export const picturesSchema = z
  .literal(['visible', 'moving', false])
  .optional()
  .describe(
    'What received video must show. A node with ffmpeg decodes a sample of the streams, and by default only reports what it finds. ' +
      'With `visible`, black or undecodable video is undelivered, and with `moving`, so is a still picture. Both request a keyframe ' +
      'if the sample needs one. `false` decodes nothing.',
  );

export type PicturesOption = z.output<typeof picturesSchema>;
