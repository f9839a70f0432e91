// Checks that a forwarding bridge offers a caller the videos of the other members of its meeting. SIP has no roster, so
// the number to expect comes from the members' own reports.

import type { Clock } from '../../../../base/clock.ts';
import { DELIVERY_INTERVAL_MS } from '../../../../protocols/webrtc/expectations.ts';
import type { CallProgress, SignalingHost } from '../../types.ts';

export interface ForwardedVideosInit {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly host: Pick<SignalingHost, 'expectOffer'> & { readonly client: Pick<SignalingHost['client'], 'at'> };
  readonly member: NonNullable<CallProgress['member']>;
  readonly videosMax: number;
  /** Returns null while no forwarded video is expected. */
  readonly countOffered: () => number | null;
}

/** Runs until the visit ends. */
export function watchForwardedVideos({ clock, host, member, videosMax, countOffered }: ForwardedVideosInit): void {
  /** Has one entry for each video that is missing. */
  const missing: symbol[] = [];
  const compare = (offered: number, expected: number): void => {
    missing.splice(Math.max(0, expected - offered));
    while (missing.length < expected - offered) {
      const video = Symbol();
      missing.push(video);
      host.expectOffer('video', `another member's video (the bridge forwards ${offered} of ${expected})`, () => missing.includes(video));
    }
  };
  // The bridge removes a video before the reports show that its sender has left, so each count waits for later reports.
  const check = (countedMs: number, earlierCount: number): void => {
    const nowMs = clock.nowMs();
    const count = countOffered() ?? videosMax;
    const senders = member.countVideoSendersAfter(countedMs);
    if (senders !== null) compare(Math.max(earlierCount, count), Math.min(senders, videosMax));
    host.client.at(nowMs + DELIVERY_INTERVAL_MS, () => (senders === null ? check(countedMs, earlierCount) : check(nowMs, count)));
  };
  check(clock.nowMs(), videosMax);
}
