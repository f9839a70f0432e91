// Connects the audio of a WebRTC participant to the mixer of its meeting.

import type { TargetService } from '../service.ts';
import { type FeedSubscriber, MediaFeed, TICKS_PER_MS } from './feed.ts';
import type { OutboundStream } from './outbound.ts';

/** Mixes what is published on `microphone`, and plays the mix on `playback`. Returns a function that disconnects both. */
export function connectToMixer(
  { mixer, options }: TargetService,
  meetingId: string,
  microphone: MediaFeed | undefined,
  playback: OutboundStream | null,
): () => void {
  const mix = new MediaFeed('audio', options);
  let sequence = 0;
  const channel = mixer.join({
    meetingId,
    codecIn: microphone === undefined ? null : 'OPUS',
    codecOut: playback === null ? null : 'OPUS',
    send(payload, frameMs) {
      const packet = mix.claim(sequence++, frameMs * TICKS_PER_MS.audio, false);
      packet.bytes.set(payload);
      mix.publish(packet, payload.length, frameMs);
    },
  });
  const subscriber: FeedSubscriber = {
    pass: ({ bytes, start, end, timestamp }, atMs) => channel.receive(bytes.subarray(start, end), timestamp, atMs),
  };
  microphone?.subscribers.add(subscriber);
  playback?.follow(mix);
  return () => {
    microphone?.subscribers.delete(subscriber);
    mixer.leave(channel);
  };
}
