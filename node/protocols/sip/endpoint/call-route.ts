// Identifies the servers that handled an outgoing call: the next hop, and the backend behind it as far as the responses
// to the INVITE reveal it. A response that a proxy has generated itself must not be taken for that of a backend.

import { isIP } from 'node:net';
import type { AttemptLabel, AttemptRoute } from '../../../stats/attempt-rows.ts';
import { headerOf, type SipResponse } from '../codec/message.ts';
import { flattened, unbracketed } from '../codec/text.ts';

const URI_HOST = /sips?:(?:[^@>\s]{0,256}@)?(\[[\da-f:.]+\]|[\w.-]+)/i;
const SDP_HOST = /^c=IN IP[46] ([\w.:-]+)/m;
/** Kamailio and OpenSIPS add the code 392 to their own responses. */
const WARNING_HOST = /^(?!392)\d{3} (\[[\da-f:.]+\]|[\w.-]+)/i;
const LENGTH_MAX = 100;

/** The Contact of a failure response names other places to try, and not its sender. */
function backendHostOf(response: SipResponse, nextHop: string | undefined): string | undefined {
  const hostIn = (pattern: RegExp, text = ''): string | undefined => {
    const host = unbracketed(pattern.exec(text)?.[1] ?? '');
    return host === '' || host === nextHop ? undefined : host;
  };
  if (response.status >= 300) return hostIn(WARNING_HOST, headerOf(response, 'warning'));
  return hostIn(URI_HOST, headerOf(response, 'contact')) ?? hostIn(SDP_HOST, response.bodyText);
}

/** Names are compared only if they begin with the same word: `media-1` with `media-2`, but not with `kamailio`. */
const scopeOf = (name: string): string => (isIP(name) === 0 ? `name ${/^[a-z]*/i.exec(name)?.[0]}` : 'address');

export class SipCallRoute implements AttemptRoute {
  /** The host of the URI that the next hop was resolved from is the scope of its address. */
  readonly #hopUri: string;
  #nextHop: string | undefined;
  #backendHost: string | undefined;
  #backendName: string | undefined;

  constructor(hopUri: string) {
    this.#hopUri = hopUri;
  }

  noteNextHop(address: string | undefined): void {
    this.#nextHop = address ?? this.#nextHop;
  }

  noteResponse(response: SipResponse): void {
    const { status } = response;
    if (status === 100) return;
    // A failure after a backend's provisional response may be the proxy's timeout.
    const keep = (known: string | undefined, found: string | undefined): string | undefined =>
      !found || found === known || (status >= 300 && known !== undefined) ? known : flattened(found.slice(0, LENGTH_MAX));
    this.#backendHost = keep(this.#backendHost, backendHostOf(response, this.#nextHop));
    this.#backendName = keep(this.#backendName, headerOf(response, 'server'));
  }

  get labels(): AttemptLabel[] {
    const [nextHop, host, name] = [this.#nextHop, this.#backendHost, this.#backendName];
    const labels: AttemptLabel[] = [];
    if (nextHop !== undefined) labels.push({ dimension: 'server', value: nextHop, scope: URI_HOST.exec(this.#hopUri)?.[1] ?? '' });
    if (host !== undefined) labels.push({ dimension: 'backend', value: host, scope: scopeOf(host) });
    if (name !== undefined) labels.push({ dimension: 'backend-name', value: name, scope: scopeOf(name) });
    return labels;
  }
}
