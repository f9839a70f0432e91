// Resources shared by a group's SIP participants in one worker: the SIP stack and its sockets, the packet engine with
// the group's media, and the templates. They are created before the run and closed after it.

import { isIP } from 'node:net';
import type { GroupContext } from '../../api/endpoint.ts';
import { uriHost } from '../../base/host-port.ts';
import { prepareMedia } from '../../protocols/calls/media-group.ts';
import { recordStackCount } from '../../protocols/calls/metrics.ts';
import { admitUnderNames, NamedServer } from '../../protocols/calls/named-server.ts';
import { connectionSettingsOf } from '../../protocols/http/transport/connection-settings.ts';
import { fastestCipher } from '../../protocols/media/openssl-ciphers.ts';
import { createSipSeries } from '../../protocols/sip/endpoint/metrics.ts';
import { createSipStack } from '../../protocols/sip/stack.ts';
import type { SipTls } from '../../protocols/sip/types.ts';
import { compileSip } from './compile.ts';
import { LateReplies } from './late-replies.ts';
import type { SipOptions } from './options.ts';

export type SipGroup = Readonly<Awaited<ReturnType<typeof prepareSipGroup>>>;

function loadTls(context: GroupContext<SipOptions>, host: string): SipTls {
  const settings = connectionSettingsOf(context, context.options);
  return { ...settings, serverName: settings.serverName ?? (isIP(host) === 0 ? host : '') };
}

export async function prepareSipGroup(context: GroupContext<SipOptions>) {
  const { options, recorder, clock } = context;
  const compiled = compileSip(options);
  const { server, behavior } = compiled;
  const serverUri = `${server.scheme}:${uriHost(server.host)}:${server.port};transport=${server.transport};lr`;
  const namedServer = await NamedServer.resolve(context, server);
  const admitTarget = admitUnderNames(context.admitTarget, [namedServer]);
  const series = createSipSeries(recorder);
  // Otherwise, the first stream would wait for the cipher's self-test.
  if (options.media.srtp !== 'off') fastestCipher();
  const media = await prepareMedia(
    { ...context, admitTarget },
    { prefix: 'sip', server: namedServer.first, isMuxed: options.media.rtcpMux, media: options.media },
  );
  const lateReplies = new LateReplies(clock, recorder);
  try {
    const stack = await createSipStack({
      clock,
      random: media.random,
      network: media.engine.network,
      local: { host: media.host, transport: server.transport },
      ...(server.transport === 'tls' && { tls: loadTls(context, server.host) }),
      timers: { t1Ms: options.t1 },
      // The server was checked above. Redirects, routes and contacts are checked against the allowed targets at each hop.
      admit: (to, port) => admitTarget(`${uriHost(to)}:${port}`),
      trace: context.trace,
      onReply: lateReplies.record,
      onCount: (kind, count) => recordStackCount(series, kind, count),
    });
    return {
      options,
      compiled,
      behavior,
      series,
      expectedRejections: options.expectRejections && {
        causes: new Set(options.expectRejections.map((status) => (status === 'no-answer' ? status : `status-${status}`))),
        rate: series.callRejected('out'),
      },
      clock,
      onReply: lateReplies.record,
      stack,
      media,
      /** URI of the server, used as the Route of all requests. */
      serverUri,
      flush: () => media.engine.flush(),
      async close() {
        await stack.close();
        lateReplies.close();
        media.close();
      },
    };
  } catch (error) {
    lateReplies.close();
    media.close();
    throw error;
  }
}
