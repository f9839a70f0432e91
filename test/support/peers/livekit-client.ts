// LiveKit's official client as a program: `livekit-client.ts URL TOKEN`. It publishes a small video track, subscribes
// to all participants, prints what it has decoded, and echoes every data message.

import {
  AudioStream,
  LocalVideoTrack,
  Room,
  RoomEvent,
  TrackKind,
  TrackPublishOptions,
  TrackSource,
  VideoBufferType,
  VideoFrame,
  VideoSource,
  VideoStream,
} from '@livekit/rtc-node';

const [url = '', token = ''] = process.argv.slice(2);
const [WIDTH, HEIGHT] = [320, 180];
const room = new Room();

room.on(RoomEvent.DataReceived, (payload) => void room.localParticipant?.publishData(payload, { reliable: true }));
room.on(RoomEvent.TrackPublished, (publication) => publication.setSubscribed(true));
room.on(RoomEvent.TrackSubscribed, async (track, _, { identity }) => {
  if (track.kind === TrackKind.KIND_VIDEO) {
    for await (const { frame } of new VideoStream(track)) return void process.stdout.write(`sees ${identity} in ${frame.height} lines\n`);
  }
  for await (const { data } of new AudioStream(track))
    if (data.some((sample) => sample > 500)) return void process.stdout.write(`hears ${identity}\n`);
});
await room.connect(url, token, { autoSubscribe: false, dynacast: false });
const camera = new VideoSource(WIDTH, HEIGHT);
await room.localParticipant?.publishTrack(
  LocalVideoTrack.createVideoTrack('camera', camera),
  new TrackPublishOptions({ source: TrackSource.SOURCE_CAMERA, simulcast: false }),
);
setInterval(() => camera.captureFrame(new VideoFrame(new Uint8Array(WIDTH * HEIGHT * 1.5), WIDTH, HEIGHT, VideoBufferType.I420)), 100);
process.stdout.write('publishes\n');
