// All links of a process, and what they have in common: sockets, routes, the certificate. It decides who carries a link:
// our own engine, or the library where there are data channels or OpenSSL cannot be called.

import { type OpenSsl, openSsl } from '../../media/openssl.ts';
import { PacketScratch } from '../../media/packet-scratch.ts';
import { fingerprintOf } from './dtls.ts';
import { Gate } from './gate.ts';
import { OwnLink } from './own-link.ts';
import { Ports, Sharing } from './ports.ts';
import { createRoutes } from './routes.ts';
import type { Link, LinkInit, Links, LinksInit } from './types.ts';

/** The largest packet that is received, which a server passes on, and its protection. */
const OUT_BYTES = 2_100;
/** Links toward more hosts than this have sockets of their own. */
const SHARINGS_MAX = 1_024;

/** `library`: or why there is none. */
export function createLinks({ clock, network }: LinksInit, library: OpenSsl | string = openSsl()): Links {
  const out = new PacketScratch(OUT_BYTES);
  const ports = new Ports(network);
  const routes = createRoutes(clock);
  const sharings = new Map<string, Sharing>();
  const links = new Set<Link>();
  const onClosed = (link: Link): void => void links.delete(link);
  const algorithm = 'sha-256';
  const fingerprints = typeof library === 'string' ? [] : [{ algorithm, value: fingerprintOf(library.certificate(), algorithm) }];
  let isClosed = false;

  function create(init: LinkInit, gate: Gate): OwnLink {
    if (typeof library === 'string') throw new Error(library);
    if (!sharings.has(init.toward) && sharings.size < SHARINGS_MAX) sharings.set(init.toward, new Sharing());
    const sharing = init.ports === 'shared' ? (sharings.get(init.toward) ?? null) : null;
    return new OwnLink(init, { clock, network, library, fingerprints, out, ports, routes, gate, sharing, onClosed });
  }

  return {
    out: out.bytes,
    fallback:
      typeof library === 'string' ? `${library}; node-datachannel carries WebRTC here, at three to seven times the processor time` : null,
    async open(init) {
      const toward = init.toward.replace(/^\[|\]$/g, '');
      const towardAddresses = await routes.addressesOf(toward);
      const source = await routes.sourceToward(towardAddresses[0] as string);
      if (isClosed) throw Object.assign(new Error('the links are closed'), { code: 'ECANCELED' });
      const link = create(init, new Gate({ clock, routes, toward, towardAddresses, source, admitTarget: init.admitTarget }));
      links.add(link);
      try {
        await link.open();
        return link;
      } catch (error) {
        link.close();
        throw error;
      }
    },
    close() {
      isClosed = true;
      for (const link of links) link.close();
    },
  };
}
