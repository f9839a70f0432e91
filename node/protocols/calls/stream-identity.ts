// Tells an example how to find one of its RTP streams in a capture or in the log of a media server.

import { addressText } from '../../base/host-port.ts';
import type { ExampleWriter } from '../../base/trace/session-history.ts';
import type { MediaStreamInit } from '../media/engine/engine-types.ts';

export function identifyStream(writer: ExampleWriter, { port, remote, ssrc }: Pick<MediaStreamInit, 'port' | 'remote' | 'ssrc'>): void {
  writer.identify('ssrc', String(ssrc));
  writer.address({ role: 'media', transport: 'udp', local: addressText(port.rtp), remote: addressText(remote) });
}
