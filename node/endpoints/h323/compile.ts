// Compiles H.323 options once per group: server addresses, alias templates, the streams of a media profile, and the
// H.323-specific steps.

import type { Streams } from '../../calls/media-options.ts';
import { type CallBehavior, compileCalls, type OwnStep } from '../../calls/options.ts';
import type { StreamOptions } from '../../media/stream-options.ts';
import { compileTemplate, type Template } from '../../plan/template.ts';
import { CALL_PORT, type Place, parsePlace, RAS_PORT } from './dialling.ts';
import type { H323Line } from './line.ts';
import { type H323Options, type H323Step, pictureShape } from './options.ts';

/** Parses the server and gatekeeper addresses. Each is null if invalid, and the gatekeeper also if the endpoints do not register. */
export function placesOf(options: H323Options): { readonly server: Place | null; readonly gatekeeper: Place | null } {
  const { register } = options;
  const server = parsePlace(options.server, CALL_PORT);
  if (register?.gatekeeper !== undefined) return { server, gatekeeper: parsePlace(register.gatekeeper, RAS_PORT) };
  if (register === undefined || server === null) return { server, gatekeeper: null };
  // The server is also the gatekeeper, so a non-default port is taken as the RAS port.
  const { host, port } = server;
  return { server: { host, port: CALL_PORT }, gatekeeper: { host, port: port === CALL_PORT ? RAS_PORT : port } };
}

/** In other endpoint types this profile means VP8, which room systems do not support. */
function picturesOf(written: H323Options['media']['video']): StreamOptions {
  return written && { ...(written === 'video-150k' ? pictureShape.parse({}) : written), isDecodable: true };
}

export const streamsOf = ({ media }: H323Options): Required<Streams> => ({
  audio: media.audio,
  video: picturesOf(media.video),
  content: picturesOf(media.content),
});

/** H.245 does not signal SSRCs, so calls between two shared ports could not be distinguished. */
export const portsOf = ({ media, call }: H323Options): 'shared' | 'own' => media.ports ?? (call === undefined ? 'own' : 'shared');

export interface CompiledH323 {
  readonly from: readonly Template[];
  readonly displayName: Template;
  readonly auth: { readonly user: Template | null; readonly password: Template } | null;
  /** Null if the participants only wait for incoming calls. */
  readonly call: Template | null;
  readonly behavior: CallBehavior<H323Line>;
}

function compileOwn(step: H323Step): OwnStep<H323Line> {
  if ('content' in step) return { think: step.content, turn: (line, isOn, done) => line.present(isOn, done) };
  return { text: null, perform: (line, _text, done) => line.roundTrip(done) };
}

const templateOf = (text: string | undefined): Template | null => (text === undefined ? null : compileTemplate(text));

export function compileH323(options: H323Options): CompiledH323 {
  const { auth, call, from = '${endpoint.id}', displayName = '' } = options;
  return {
    from: [from].flat().map((alias) => compileTemplate(alias)),
    displayName: compileTemplate(displayName),
    auth: auth === undefined ? null : { user: templateOf(auth.user), password: compileTemplate(auth.password) },
    call: templateOf(call),
    behavior: compileCalls(options, call !== undefined, compileOwn),
  };
}
