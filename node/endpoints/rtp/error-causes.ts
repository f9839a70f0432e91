// Explains the error causes of the type `rtp`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'media-silent': 'No packet arrived within `firstPacketTimeout`.',
  'media-lost': 'Packets stopped arriving for `idleTimeout`.',
  'media-timeout': "The peer's RTCP shows that it does not receive the stream.",
  'bad-address': '`to` or `rtcpTo` did not expand to `host:port`. This is an error of the generator.',
};
