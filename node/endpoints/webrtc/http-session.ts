// Implements WHIP (RFC 9725) and WHEP, which differ only in the direction of media. The client POSTs an offer, PATCHes
// candidates and ICE restarts to the session URL in the response, and DELETEs that URL to leave. A WHEP server may
// respond with 406 and a counteroffer.

import * as z from 'zod';
import { headersSchema } from '../../plan/option-schemas.ts';
import { compileTemplate, type Template } from '../../plan/template.ts';
import { urlEscape } from '../../plan/template-filters.ts';
import { describeResponse } from '../../protocols/http/request-error.ts';
import type { HttpResponse, SplitUrl } from '../../protocols/http/types.ts';
import { resolveLocation, splitUrl, withUrlCredentials } from '../../protocols/http/url.ts';
import type { IceServer } from '../../protocols/webrtc/link/types.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import { codecHint } from '../../protocols/webrtc/refusals.ts';
import { candidateLines, parseIceServerLinks, sdpAttributeValues, sdpFragmentOf } from './http-fields.ts';
import { receiveCountsOf } from './publish-subscribe.ts';
import { httpUrlSchema } from './schemas.ts';
import { TrickleBuffer, type TrickleCandidate } from './trickle.ts';
import type { SignalingGroup, SignalingHost, SignalingSession, SignalingSessionFactory } from './types.ts';
import { requireDescription, VisitError, visitGeneratorError, visitTargetError } from './visit-error.ts';

export const httpSessionSchema = z.strictObject({
  url: httpUrlSchema.describe("URL of the server's WHIP or WHEP endpoint."),
  token: z.string().min(1).optional().describe('Bearer token.'),
  headers: headersSchema.default({}).describe('Headers sent with every request.'),
});
export type HttpSessionOptions = z.output<typeof httpSessionSchema>;

interface HttpSessionGroup extends SignalingGroup {
  readonly url: Template;
  readonly headers: readonly (readonly [string, Template])[];
  /** The ICE servers that the server advertised last. They arrive with the answer, so only later connections can use them. */
  iceServers: readonly IceServer[];
}

interface SessionRequest {
  readonly method: string;
  readonly headers?: readonly string[];
  readonly body?: string;
  /** Accepts responses other than 2xx. */
  readonly isExpected?: (response: HttpResponse) => boolean;
}

const REDIRECTS_MAX = 5;
/** Servers refuse an offer without a suitable codec with one of these statuses, which they also use for other reasons. */
const OFFER_REFUSALS = ['status-400', 'status-406', 'status-415', 'status-422', 'status-488'];
const SDP_HEADERS = ['content-type', 'application/sdp'];
const FRAGMENT_HEADERS = ['content-type', 'application/trickle-ice-sdpfrag'];

const isRedirect = ({ status }: HttpResponse): boolean => status === 307 || status === 308;
const hasDescription = (response: HttpResponse): boolean => response.text().startsWith('v=0');
const isCounterOffer = (response: HttpResponse): boolean => response.status === 406 && hasDescription(response);
/** Servers need not support trickle ICE or ICE restarts. */
const isUnsupported = ({ status }: HttpResponse): boolean => status === 405 || status === 422 || status === 501;

export function prepareHttpSessions({ url, token, headers }: HttpSessionOptions, group: SignalingGroup): SignalingSessionFactory {
  const fields = new Map([['user-agent', compileTemplate('quilt-swarm')]]);
  if (token !== undefined) fields.set('authorization', compileTemplate(`Bearer ${token}`));
  for (const [name, value] of Object.entries(headers)) fields.set(name.toLowerCase(), compileTemplate(value));
  const shared: HttpSessionGroup = { ...group, url: compileTemplate(url, urlEscape), headers: [...fields], iceServers: [] };
  return (host) => new HttpSession(shared, host);
}

class HttpSession implements SignalingSession {
  readonly outlivesConnections = true;
  readonly #shared: HttpSessionGroup;
  readonly #host: SignalingHost;
  #url = '';
  #peer: PeerConnection | null = null;
  #trickle: TrickleBuffer | null = null;
  /** SDP fragment of the latest local description. */
  #fragment = '';
  /** The session URL. Null until the offer is sent. */
  #sessionUrl: Promise<SplitUrl> | null = null;
  /** Entity tag of the ICE session. */
  #entityTag: string | undefined;
  /** A PATCH that fails because the DELETE overtook it is not a server error. */
  #isLeaving = false;

  constructor(shared: HttpSessionGroup, host: SignalingHost) {
    this.#shared = shared;
    this.#host = host;
  }

  async join(): Promise<void> {
    const shared = this.#shared;
    this.#url = this.#host.client.render(shared.url);
    const endpoint = splitUrl(this.#url);
    if (endpoint === undefined) throw visitGeneratorError('cannot-render', `not an http(s) URL: ${this.#url}`);
    if (shared.lacksRelay)
      shared.iceServers = parseIceServerLinks((await this.#send('ICE servers', endpoint, { method: 'OPTIONS' })).headers.link);
    const peer = this.#openPeer();
    const offerResponse = this.#send('offer', endpoint, {
      method: 'POST',
      headers: SDP_HEADERS,
      body: await this.#awaitLocalDescription(peer.offer()),
      isExpected: isCounterOffer,
    }).catch((error: unknown) => {
      throw withCodecHint(error, shared);
    });
    this.#sessionUrl = offerResponse.then(sessionUrlOf);
    const sessionUrl = await this.#sessionUrl;
    const response = await offerResponse;
    // MediaMTX logs the start of the UUID in its ID header.
    this.#host.client.history?.identify('sessionId', /^[\da-f]{8}(?=-)/.exec(String(response.headers.id))?.[0]);
    assertHasDescription(response);
    this.#entityTag = response.headers.etag;
    shared.iceServers = parseIceServerLinks(response.headers.link);
    if (isCounterOffer(response)) {
      peer.close();
      await this.#send('answer', sessionUrl, {
        method: 'PATCH',
        headers: SDP_HEADERS,
        body: await this.#awaitLocalDescription(this.#openPeer().answer(response.text())),
      });
    } else peer.applyAnswer(response.text());
    this.#trickle?.release();
  }

  async restartIce(): Promise<void> {
    const peer = this.#peer;
    if (peer === null) return;
    this.#trickle?.hold();
    await this.#awaitLocalDescription(peer.offer({ restartsIce: true }));
    const response = await this.#patch('restart ICE', '"*"', this.#fragment);
    if (this.#isLeaving) return;
    const text = response.text();
    const [ufrag] = sdpAttributeValues(text, 'ice-ufrag');
    const [password] = sdpAttributeValues(text, 'ice-pwd');
    if (ufrag === undefined || password === undefined)
      throw visitTargetError('restart-refused', `no new ICE credentials: restart ICE ${describeResponse(response)}`);
    this.#entityTag = response.headers.etag;
    peer.applyIceCredentials(ufrag, password);
    for (const candidate of sdpAttributeValues(text, 'candidate')) peer.addCandidate(`candidate:${candidate}`);
    this.#trickle?.release();
  }

  async leave(): Promise<void> {
    this.#isLeaving = true;
    // A server may already have removed the session of a viewer whose stream ended.
    const isExpected = ({ status }: HttpResponse): boolean => status === 404 || status === 410;
    if (this.#sessionUrl !== null) await this.#send('leave', await this.#sessionUrl, { method: 'DELETE', isExpected });
  }

  #openPeer(): PeerConnection {
    const { subscription, iceServers, isTrickling } = this.#shared;
    const send = (candidates: readonly TrickleCandidate[]): void =>
      this.#host.client.queue(() => this.#patch('candidates', this.#entityTag, this.#fragment + candidateLines(candidates)));
    this.#trickle = isTrickling ? new TrickleBuffer(send) : null;
    this.#peer = this.#host.openPeer({
      isSending: true,
      receives: receiveCountsOf(subscription),
      url: this.#url,
      iceServers,
      onCandidate: this.#trickle?.add,
    });
    return this.#peer;
  }

  async #awaitLocalDescription(description: Promise<string | null>): Promise<string> {
    const sdp = await requireDescription(description);
    this.#fragment = sdpFragmentOf(sdp);
    return sdp;
  }

  async #patch(name: string, entityTag: string | undefined, body: string): Promise<HttpResponse> {
    const headers = entityTag === undefined ? FRAGMENT_HEADERS : [...FRAGMENT_HEADERS, 'if-match', entityTag];
    return this.#send(name, await (this.#sessionUrl as Promise<SplitUrl>), {
      method: 'PATCH',
      headers,
      body,
      isExpected: (response) => this.#isLeaving || isUnsupported(response),
    });
  }

  /** Servers balance load with redirects, so the token is also sent to other allowed targets, but never from https to http. */
  async #send(name: string, firstUrl: SplitUrl, { method, headers = [], body, isExpected }: SessionRequest): Promise<HttpResponse> {
    const { client } = this.#host;
    const fields =
      withUrlCredentials(
        this.#shared.headers.flatMap(([field, value]) => [field, client.render(value)]),
        this.#url,
      ) ?? [];
    const isAccepted = (response: HttpResponse): boolean =>
      response.status < 300 || isRedirect(response) || isExpected?.(response) === true;
    let location = firstUrl;
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      if (this.#url.startsWith('https:') && !location.origin.startsWith('https:'))
        throw visitTargetError('redirect-refused', `${name}: the server redirected from https to ${location.origin}`);
      const response = await client.request(name, { ...location, method, headers: [...fields, ...headers], body }, isAccepted);
      if (!isRedirect(response)) return response;
      location = locationOf(name, response);
      if (!client.isTarget(location.origin))
        throw visitTargetError('redirect-refused', `${name}: ${location.origin} is not among the run's targets`);
    }
    throw visitTargetError('redirect-limit', `${name}: more than ${REDIRECTS_MAX} redirects`);
  }
}

function withCodecHint(error: unknown, { sends, subscription }: SignalingGroup): unknown {
  const failure = error instanceof VisitError ? error.failure : null;
  if (failure === null || !OFFER_REFUSALS.includes(failure.cause)) return error;
  return new VisitError({ ...failure, example: `${failure.example}; ${codecHint(sends, subscription.kinds)}` });
}

function assertHasDescription(response: HttpResponse): void {
  if (!hasDescription(response)) throw visitTargetError('garbage', `no SDP: offer ${describeResponse(response)}`);
}

/** Returns the session URL. A created session must be deleted later, even if its response is otherwise invalid. */
function sessionUrlOf(response: HttpResponse): SplitUrl {
  if (response.status !== 201) assertHasDescription(response);
  return locationOf('offer', response);
}

function locationOf(name: string, { request, headers, status }: HttpResponse): SplitUrl {
  const location = headers.location === undefined ? undefined : resolveLocation(request, headers.location);
  if (location === undefined) throw visitTargetError('no-location', `${name} returned ${status} without a valid Location header`);
  return location;
}
