// Creates the state that all WebSocket endpoints with the same options share in one worker.

import type { Clock } from '../base/clock.ts';
import type { Trace } from '../base/trace.ts';
import type { Link } from '../http/link.ts';
import type { Recorder } from '../report/stats-types.ts';
import { Audience } from './audience.ts';
import { compileWebsocket } from './compile.ts';
import { carrierFor, connectBy } from './connect.ts';
import { SentIds } from './gaps.ts';
import { MessageReader } from './incoming.ts';
import { createWebsocketSeries } from './metrics.ts';
import type { ConnectionOptions, ReconnectOptions, SessionOptions } from './options.ts';
import type { StayingGroup } from './staying.ts';

export type StayingOptions = ConnectionOptions & SessionOptions & { readonly reconnect?: ReconnectOptions | undefined };

export interface StayingGroupInit {
  readonly recorder: Recorder;
  readonly clock: Clock;
  readonly link: Link;
  readonly trace?: Trace | undefined;
  readonly admitTarget: (url: string) => void;
}

export function createStayingGroup(options: StayingOptions, { recorder, clock, link, admitTarget, trace }: StayingGroupInit): StayingGroup {
  const compiled = compileWebsocket(options);
  const series = createWebsocketSeries(recorder);
  return {
    options,
    reconnect: options.reconnect,
    compiled,
    series,
    audience: options.delivery?.toAll === true ? new Audience(series) : null,
    clock,
    reader: new MessageReader(compiled.jsonAfter),
    sentIds: new SentIds(),
    connect: connectBy(carrierFor(options), { options, link, subprotocols: compiled.subprotocols, clock, trace }),
    admitTarget,
    trace,
  };
}
