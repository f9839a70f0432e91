// Compiles H.323 options once per group: server addresses, alias templates, the streams of a media profile, and the
// H.323-specific steps.

import { compileTemplate, type Template } from '../../plan/template.ts';
import type { CallStreamOptions } from '../../protocols/calls/media-options.ts';
import { compileCalls, type ProtocolStep } from '../../protocols/calls/options.ts';
import type { StreamOptions } from '../../protocols/media/stream-options.ts';
import type { H323CallAdapter } from './call-adapter.ts';
import { CALL_PORT, parseH323HostPort, RAS_PORT } from './dial-string.ts';
import { type H323Options, type H323Step, h323VideoSchema } from './options.ts';

/** Parses the server and gatekeeper addresses. Each is null if invalid, and the gatekeeper also if the endpoints do not register. */
export function parseServerAddresses(options: H323Options) {
  const { register } = options;
  const server = parseH323HostPort(options.server, CALL_PORT);
  if (register?.gatekeeper !== undefined) return { server, gatekeeper: parseH323HostPort(register.gatekeeper, RAS_PORT) };
  if (register === undefined || server === null) return { server, gatekeeper: null };
  // The server is also the gatekeeper, so a non-default port is taken as the RAS port.
  const { host, port } = server;
  return { server: { host, port: CALL_PORT }, gatekeeper: { host, port: port === CALL_PORT ? RAS_PORT : port } };
}

/** In other endpoint types this profile means VP8, which room systems do not support. */
function videoOptionsOf(configured: H323Options['media']['video']): StreamOptions {
  return configured === 'video-150k' ? h323VideoSchema.parse({}) : configured;
}

export const h323StreamsOf = ({ media }: H323Options): Required<CallStreamOptions> => ({
  audio: media.audio,
  video: videoOptionsOf(media.video),
  content: videoOptionsOf(media.content),
});

/** H.245 does not signal SSRCs, so calls between two shared ports could not be distinguished. */
export const portModeOf = ({ media, call }: H323Options): 'shared' | 'own' => media.ports ?? (call === undefined ? 'own' : 'shared');

export type CompiledH323 = Readonly<ReturnType<typeof compileH323>>;

function compileH323Step(step: H323Step): ProtocolStep<H323CallAdapter> {
  if ('content' in step) return { think: step.content, toggle: (adapter, isOn, done) => adapter.present(isOn, done) };
  return { text: null, perform: (adapter, _text, done) => adapter.roundTrip(done) };
}

const templateOf = (text: string | undefined): Template | null => (text === undefined ? null : compileTemplate(text));

export function compileH323(options: H323Options) {
  const { auth, call, from = '${endpoint.id}', displayName = '' } = options;
  return {
    from: [from].flat().map((alias) => compileTemplate(alias)),
    displayName: compileTemplate(displayName),
    auth: auth === undefined ? null : { user: templateOf(auth.user), password: compileTemplate(auth.password) },
    /** Null if the participants only wait for incoming calls. */
    call: templateOf(call),
    behavior: compileCalls(options, call !== undefined, compileH323Step),
  };
}
