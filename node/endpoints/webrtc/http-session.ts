// Implements WHIP (RFC 9725) and WHEP, which differ only in the direction of media. The client POSTs an offer, PATCHes
// candidates and ICE restarts to the session URL in the response, and DELETEs that URL to leave. A WHEP server may
// respond with 406 and a counteroffer.

import { z } from 'zod';
import { describeResponse } from '../../http/complaint.ts';
import type { HttpAnswer, Place } from '../../http/types.ts';
import { resolveLocation, splitUrl, withLogin } from '../../http/url.ts';
import { urlEscape } from '../../plan/filters.ts';
import { headersShape } from '../../plan/option-shapes.ts';
import { compileTemplate, type Template } from '../../plan/template.ts';
import type { IceServer } from '../../webrtc/link/types.ts';
import type { Peer } from '../../webrtc/types.ts';
import { described, generatorFault, targetFault } from './fault.ts';
import { candidateLines, fragmentOf, iceServersIn, valuesOf } from './http-fields.ts';
import { streamsOf } from './role.ts';
import { httpUrlShape } from './shapes.ts';
import { type Candidate, Trickle } from './trickle.ts';
import type { Begin, Session, SignallingGroup, Stage } from './types.ts';

export const httpSessionShape = z.strictObject({
  url: httpUrlShape,
  token: z.string().min(1).optional().describe('Bearer token. May contain ${...}.'),
  headers: headersShape.default({}),
});
export type HttpSessionOptions = z.output<typeof httpSessionShape>;

interface Shared extends SignallingGroup {
  readonly url: Template;
  readonly headers: readonly (readonly [string, Template])[];
  /** The ICE servers that the server advertised last. They arrive with the answer, so only later connections can use them. */
  iceServers: readonly IceServer[];
}

interface Request {
  readonly method: string;
  readonly headers?: readonly string[];
  readonly body?: string;
  /** Accepts responses other than 2xx. */
  readonly isExpected?: (answer: HttpAnswer) => boolean;
}

const REDIRECTS_MAX = 5;
const SDP = ['content-type', 'application/sdp'];
const FRAGMENT = ['content-type', 'application/trickle-ice-sdpfrag'];

const isRedirect = ({ status }: HttpAnswer): boolean => status === 307 || status === 308;
const hasDescription = (answer: HttpAnswer): boolean => answer.text().startsWith('v=0');
const isCounterOffer = (answer: HttpAnswer): boolean => answer.status === 406 && hasDescription(answer);
/** Servers need not support trickle ICE or ICE restarts. */
const isUnsupported = ({ status }: HttpAnswer): boolean => status === 405 || status === 422 || status === 501;

export function prepareHttpSessions({ url, token, headers }: HttpSessionOptions, group: SignallingGroup): Begin {
  const fields = new Map([['user-agent', compileTemplate('quilt-swarm')]]);
  if (token !== undefined) fields.set('authorization', compileTemplate(`Bearer ${token}`));
  for (const [name, value] of Object.entries(headers)) fields.set(name.toLowerCase(), compileTemplate(value));
  const shared: Shared = { ...group, url: compileTemplate(url, urlEscape), headers: [...fields], iceServers: [] };
  return (stage) => new HttpSession(shared, stage);
}

class HttpSession implements Session {
  readonly outlivesConnections = true;
  readonly #shared: Shared;
  readonly #stage: Stage;
  #url = '';
  #peer: Peer | null = null;
  #trickle: Trickle | null = null;
  /** SDP fragment of the latest local description. */
  #fragment = '';
  /** The session URL. Null until the offer is sent. */
  #session: Promise<Place> | null = null;
  /** Entity tag of the ICE session. */
  #entityTag: string | undefined;
  /** A PATCH that fails because the DELETE overtook it is not a server error. */
  #isLeaving = false;

  constructor(shared: Shared, stage: Stage) {
    this.#shared = shared;
    this.#stage = stage;
  }

  async join(): Promise<void> {
    const shared = this.#shared;
    this.#url = this.#stage.dialogue.render(shared.url);
    const endpoint = splitUrl(this.#url);
    if (endpoint === undefined) throw generatorFault('cannot-render', `not an http(s) URL: ${this.#url}`);
    if (shared.lacksRelay)
      shared.iceServers = iceServersIn((await this.#send('ICE servers', endpoint, { method: 'OPTIONS' })).headers.link);
    const peer = this.#open();
    const posting = this.#send('offer', endpoint, {
      method: 'POST',
      headers: SDP,
      body: await this.#own(peer.offer()),
      isExpected: isCounterOffer,
    });
    this.#session = posting.then(sessionOf);
    const session = await this.#session;
    const answer = await posting;
    demandDescription(answer);
    this.#entityTag = answer.headers.etag;
    shared.iceServers = iceServersIn(answer.headers.link);
    if (isCounterOffer(answer)) {
      peer.close();
      await this.#send('answer', session, { method: 'PATCH', headers: SDP, body: await this.#own(this.#open().answer(answer.text())) });
    } else peer.takeAnswer(answer.text());
    this.#trickle?.release();
  }

  async restartIce(): Promise<void> {
    const peer = this.#peer;
    if (peer === null) return;
    this.#trickle?.hold();
    await this.#own(peer.offer({ restartsIce: true }));
    const answer = await this.#patch('restart ICE', '"*"', this.#fragment);
    if (this.#isLeaving) return;
    const text = answer.text();
    const [ufrag] = valuesOf(text, 'ice-ufrag');
    const [password] = valuesOf(text, 'ice-pwd');
    if (ufrag === undefined || password === undefined)
      throw targetFault('restart-refused', `no new ICE credentials: restart ICE ${describeResponse(answer)}`);
    this.#entityTag = answer.headers.etag;
    peer.takeCredentials(ufrag, password);
    for (const candidate of valuesOf(text, 'candidate')) peer.addCandidate(`candidate:${candidate}`);
    this.#trickle?.release();
  }

  async leave(): Promise<void> {
    this.#isLeaving = true;
    // A server may already have removed the session of a viewer whose stream ended.
    const isExpected = ({ status }: HttpAnswer): boolean => status === 404 || status === 410;
    if (this.#session !== null) await this.#send('leave', await this.#session, { method: 'DELETE', isExpected });
  }

  #open(): Peer {
    const { subscription, iceServers, isTrickling } = this.#shared;
    const send = (candidates: readonly Candidate[]): void =>
      this.#stage.dialogue.queue(() => this.#patch('candidates', this.#entityTag, this.#fragment + candidateLines(candidates)));
    this.#trickle = isTrickling ? new Trickle(send) : null;
    this.#peer = this.#stage.openPeer({
      isSending: true,
      receives: streamsOf(subscription),
      url: this.#url,
      iceServers,
      onCandidate: this.#trickle?.add,
    });
    return this.#peer;
  }

  async #own(description: Promise<string | null>): Promise<string> {
    const sdp = await described(description);
    this.#fragment = fragmentOf(sdp);
    return sdp;
  }

  async #patch(name: string, entityTag: string | undefined, body: string): Promise<HttpAnswer> {
    const headers = entityTag === undefined ? FRAGMENT : [...FRAGMENT, 'if-match', entityTag];
    return this.#send(name, await (this.#session as Promise<Place>), {
      method: 'PATCH',
      headers,
      body,
      isExpected: (answer) => this.#isLeaving || isUnsupported(answer),
    });
  }

  /** Servers balance load with redirects, so the token is also sent to other allowed targets, but never from https to http. */
  async #send(name: string, first: Place, { method, headers = [], body, isExpected }: Request): Promise<HttpAnswer> {
    const { dialogue } = this.#stage;
    const fields =
      withLogin(
        this.#shared.headers.flatMap(([field, value]) => [field, dialogue.render(value)]),
        this.#url,
      ) ?? [];
    const isFine = (answer: HttpAnswer): boolean => answer.status < 300 || isRedirect(answer) || isExpected?.(answer) === true;
    let place = first;
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      if (this.#url.startsWith('https:') && !place.origin.startsWith('https:'))
        throw targetFault('redirect-refused', `${name}: the server redirected from https to ${place.origin}`);
      const answer = await dialogue.request(name, { ...place, method, headers: [...fields, ...headers], body }, isFine);
      if (!isRedirect(answer)) return answer;
      place = locationOf(name, answer);
      if (!dialogue.isTarget(place.origin))
        throw targetFault('redirect-refused', `${name}: ${place.origin} is not among the run's targets`);
    }
    throw targetFault('redirect-limit', `${name}: more than ${REDIRECTS_MAX} redirects`);
  }
}

function demandDescription(answer: HttpAnswer): void {
  if (!hasDescription(answer)) throw targetFault('garbage', `no SDP: offer ${describeResponse(answer)}`);
}

/** Returns the session URL. A created session must be deleted later, even if its response is otherwise invalid. */
function sessionOf(answer: HttpAnswer): Place {
  if (answer.status !== 201) demandDescription(answer);
  return locationOf('offer', answer);
}

function locationOf(name: string, { request, headers, status }: HttpAnswer): Place {
  const place = headers.location === undefined ? undefined : resolveLocation(request, headers.location);
  if (place === undefined) throw targetFault('no-location', `${name} returned ${status} without a valid Location header`);
  return place;
}
