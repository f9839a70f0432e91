// The baseline of `webrtc-density`: minimal participants (echo-participants.ts) on node-datachannel.

import { Audio, PeerConnection, type Track, Video } from 'node-datachannel';
import { AUDIO, addStream, countEcho, joinAll, sendDue, TICK_MS, VIDEO } from './echo-participants.ts';

/** Exported to keep them referenced, because a connection closes when its object is garbage collected. */
export const connections: PeerConnection[] = [];

function addTrack(connection: PeerConnection, media: Audio | Video, kind: typeof AUDIO): void {
  const ssrc = addStream(kind, (packet) => track.isOpen() && track.sendMessageBinary(packet));
  media.addSSRC(ssrc, 'baseline');
  const track: Track = connection.addTrack(media);
  track.onMessage((packet) => countEcho(packet[1]));
}

setInterval(sendDue, TICK_MS);
await joinAll(() => {
  const connection = new PeerConnection('baseline', { iceServers: [], disableAutoNegotiation: true });
  connections.push(connection);
  const [audio, video] = [new Audio('0', 'SendRecv'), new Video('1', 'SendRecv')];
  audio.addOpusCodec(AUDIO.payloadType);
  video.addVP8Codec(VIDEO.payloadType);
  addTrack(connection, audio, AUDIO);
  addTrack(connection, video, VIDEO);
  connection.setLocalDescription('offer');
  return { offer: connection.localDescription()?.sdp ?? '', setAnswer: (sdp) => connection.setRemoteDescription(sdp, 'answer') };
});
