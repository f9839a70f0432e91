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

/** Consecutive responses mostly repeat these headers, and comparing a value is cheaper than parsing or copying it. */
function rememberLast(convert: (text: string) => string): (text: string) => string {
  let lastText = '';
  let lastResult = '';
  return (text) => {
    if (text !== lastText) {
      lastText = text;
      lastResult = convert(text);
    }
    return lastResult;
  };
}

const hostIn = (pattern: RegExp, text: string): string => (text === '' ? '' : unbracketed(pattern.exec(text)?.[1] ?? ''));
/** A label is a copy, because a slice would keep the whole response in memory. */
const labelOf = (text: string): string => flattened(text.slice(0, LENGTH_MAX));
const hostOfContact = rememberLast((contact) => hostIn(URI_HOST, contact));
const labelOfHost = rememberLast(labelOf);
const labelOfName = rememberLast(labelOf);

/** Returns an empty string or the next hop if the response names no backend. */
function senderHostOf(response: SipResponse, nextHop: string | undefined): string {
  // The Contact of a failure response names other places to try, and not its sender.
  if (response.status >= 300) return hostIn(WARNING_HOST, headerOf(response, 'warning') ?? '');
  const host = hostOfContact(headerOf(response, 'contact') ?? '');
  return host === '' || host === nextHop ? hostIn(SDP_HOST, response.bodyText) : host;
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
    const mayReplace = status < 300;
    const host = senderHostOf(response, this.#nextHop);
    const isBackend = host !== '' && host !== this.#nextHop;
    if (isBackend && (mayReplace || this.#backendHost === undefined)) this.#backendHost = labelOfHost(host);
    const name = headerOf(response, 'server');
    if (name && (mayReplace || this.#backendName === undefined)) this.#backendName = labelOfName(name);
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
