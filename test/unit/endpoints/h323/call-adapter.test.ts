// Tests how the events of an H.323 call are translated for its participant (node/endpoints/h323/call-adapter.ts), with a mock
// call and mock media.

import { expect, it, vi } from 'vitest';
import { H323CallAdapter, type H323CallGroup } from '../../../../node/endpoints/h323/call-adapter.ts';
import { createOffers } from '../../../../node/endpoints/h323/channels.ts';
import { h323StreamsOf } from '../../../../node/endpoints/h323/compile.ts';
import { optionsSchema } from '../../../../node/endpoints/h323/options.ts';
import type { CallStreams } from '../../../../node/protocols/calls/streams.ts';
import type { CallListener } from '../../../../node/protocols/calls/types.ts';
import type { LogicalChannel } from '../../../../node/protocols/h323/control/types.ts';
import type { H323Call, H323EventListener as StackListener } from '../../../../node/protocols/h323/types.ts';

const at = (port: number) => ({ host: '127.0.0.1', port });
const channel = (kind: LogicalChannel['kind'], direction: LogicalChannel['direction'], bitsPerSecondMax?: number): LogicalChannel => {
  const codec = { name: kind === 'audio' ? 'PCMU' : 'H264', clockRateHz: 8000 };
  return { kind, direction, codec, payloadType: 0, ptimeMs: null, dtmfPayloadType: null, rtp: at(4000), rtcp: at(4001), bitsPerSecondMax };
};
const AUDIO = [channel('audio', 'send'), channel('audio', 'receive')];

function connected() {
  const unexpected: string[] = [];
  const options = optionsSchema.parse({ server: 'h323:127.0.0.1', call: 'echo', media: { video: 'video-150k' } });
  const offers = createOffers(options, h323StreamsOf(options));
  const group = { options, offers, series: { unexpected: (kind: string) => unexpected.push(kind) }, media: { admitTarget: vi.fn() } };
  const media = {
    describeUnsendable: () => null,
    describeDeclined: () => null,
    applyNegotiated: vi.fn<CallStreams['applyNegotiated']>(() => null),
    start: vi.fn(),
    setRejection: vi.fn(),
  };
  const call = { direction: 'out', channels: vi.fn(), isPaused: vi.fn() };
  let emit!: StackListener;
  const adapter = new H323CallAdapter(group as unknown as H323CallGroup, media as unknown as CallStreams, 0, null, (onEvent) => {
    emit = onEvent;
    return call as unknown as H323Call;
  });
  adapter.listen({ answered: vi.fn(), opened: vi.fn(), ended: vi.fn() } as unknown as CallListener);
  emit({ kind: 'connected' }, 0);
  const setChannels = (channels: readonly LogicalChannel[], isPaused = false): void => {
    call.channels.mockReturnValue(channels);
    call.isPaused.mockReturnValue(isPaused);
    emit({ kind: 'channels' }, 0);
  };
  return { tell: emit, have: setChannels, media, unexpected };
}

it('audio starts before the response about video', () => {
  const { have: setChannels, media } = connected();
  expect(media.start).not.toHaveBeenCalled();
  setChannels(AUDIO);
  expect(media.start).toHaveBeenCalledOnce();
});

it('a rejected channel is counted, and explains the silence until another one opens', () => {
  const { tell: emit, have: setChannels, media, unexpected } = connected();
  emit({ kind: 'channel-rejected', of: 'audio', format: 'g729' }, 0);
  setChannels(AUDIO);
  expect(unexpected).toEqual(['audio-channel-rejected']);
  expect(media.setRejection.mock.calls).toEqual([
    ['audio', expect.stringContaining('g729')],
    ['audio', null],
  ]);
});

it.each([true, false])('audio is still expected when its channels close, unless the peer put us on hold (%s)', (isPaused) => {
  const { have: setChannels, media } = connected();
  setChannels(AUDIO);
  setChannels([], isPaused);
  expect(media.applyNegotiated.mock.lastCall?.[0]).toMatchObject([{ kind: 'audio', isReceiving: !isPaused }]);
});

it.each([
  [[], [channel('video', 'send', 384_000), channel('video', 'receive')]],
  [['rate-above-limit'], [channel('video', 'send', 64_000), channel('video', 'receive')]],
  [['video-not-returned'], [channel('video', 'send')]],
])('video shortfalls are counted once per call: %j', (kinds, video) => {
  const { tell: emit, have: setChannels, unexpected } = connected();
  setChannels(video);
  setChannels([...AUDIO, ...video]);
  emit({ kind: 'opened', declined: [] }, 0);
  emit({ kind: 'ended', by: 'local', detail: '' }, 6000);
  expect(unexpected).toEqual(kinds);
});
