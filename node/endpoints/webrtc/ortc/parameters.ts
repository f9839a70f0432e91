// Checks the ORTC dictionaries that user code passes, and converts between them and the parameters of a peer connection.

import * as z from 'zod';
import type { IceCandidate, MediaKind, RtpCapabilities, RtpParameters, TransportParameters } from '../../../api/ortc.ts';
import { EXTENSIONS, type ExtensionIds } from '../../../protocols/media/codec/rtp-extensions.ts';
import type { RtcCodec } from '../../../protocols/media/sdp/sdp-webrtc.ts';
import { localFormats, RTC_MEDIA_KINDS } from '../../../protocols/webrtc/negotiation.ts';
import type { PeerTransport, PublishProfile } from '../../../protocols/webrtc/types.ts';

const token = z.string().regex(/^\S{1,256}$/);
const ssrc = z.int().min(0).max(0xffff_ffff);
/** The longest value of a one-byte header extension. */
const identifier = z.string().regex(/^[!-~]{1,16}$/);

const candidateSchema = z
  .object({
    foundation: token,
    priority: z.int(),
    address: token.optional(),
    ip: token.optional(),
    protocol: token,
    port: z.int(),
    type: token,
    tcpType: token.nullish(),
  })
  .refine(({ address, ip }) => (address ?? ip) !== undefined, 'a candidate needs an address');

const transportSchema = z.object({
  iceParameters: z.object({ usernameFragment: z.string(), password: z.string(), iceLite: z.boolean().optional() }),
  iceCandidates: z.array(candidateSchema),
  dtlsParameters: z.object({
    role: z.enum(['auto', 'client', 'server']).optional(),
    fingerprints: z.array(z.object({ algorithm: token, value: token })),
  }),
});

export const encodingChangesSchema = z.array(z.object({ active: z.boolean().optional(), maxBitrate: z.number().positive().optional() }));

const rtpSchema = z.object({
  mid: identifier.optional(),
  codecs: z
    .array(
      z.looseObject({
        mimeType: z.string().regex(/^(audio|video)\/./i),
        payloadType: z.int().min(0).max(127),
        clockRate: z.int().positive(),
        parameters: z.record(z.string(), z.unknown()).optional(),
        rtcpFeedback: z.array(z.object({ type: z.string() })).optional(),
      }),
    )
    .min(1),
  headerExtensions: z.array(z.object({ uri: z.string(), id: z.int().min(1).max(255) })).optional(),
  encodings: z
    .array(
      encodingChangesSchema.element.extend({
        ssrc: ssrc.optional(),
        rtx: z.object({ ssrc }).optional(),
        rid: identifier.optional(),
        scaleResolutionDownBy: z.number().min(1).optional(),
        scalabilityMode: z.string().optional(),
      }),
    )
    .optional(),
});

/** Throws a TypeError that names the first wrong member. */
export function checked<Value>(schema: z.ZodType<Value>, value: unknown, subject: string): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new TypeError(`invalid ${subject}: ${[issue?.path.join('.'), issue?.message].filter(Boolean).join(': ')}`);
}

export function peerTransportOf(parameters: TransportParameters): PeerTransport {
  const { iceParameters: ice, iceCandidates, dtlsParameters: dtls } = checked(transportSchema, parameters, 'transport parameters');
  return {
    parameters: {
      ufrag: ice.usernameFragment,
      password: ice.password,
      isLite: ice.iceLite === true,
      fingerprints: dtls.fingerprints.map(({ algorithm, value }) => ({ algorithm: algorithm.toLowerCase(), value: value.toUpperCase() })),
      setup: dtls.role === 'client' ? 'active' : 'passive',
    },
    candidates: iceCandidates.map(
      ({ foundation, protocol, priority, address, ip, port, type, tcpType }) =>
        `candidate:${foundation} 1 ${protocol} ${priority} ${address ?? ip} ${port} typ ${type}${tcpType ? ` tcptype ${tcpType}` : ''}`,
    ),
  };
}

function iceCandidateOf(line: string): IceCandidate {
  const [foundation, , protocol, priority, address, port, , type] = line.replace('candidate:', '').split(' ');
  const tcpType = / tcptype (\w+)/.exec(line)?.[1];
  const numbers = { priority: Number(priority), port: Number(port) };
  return {
    foundation,
    protocol: protocol?.toLowerCase(),
    address,
    ip: address,
    type,
    ...numbers,
    ...(tcpType && { tcpType }),
  } as IceCandidate;
}

const ROLES = { actpass: 'auto', active: 'client', passive: 'server' } as const;

export const transportParametersOf = ({ parameters, candidates }: PeerTransport): TransportParameters => ({
  iceParameters: { usernameFragment: parameters.ufrag, password: parameters.password, iceLite: false },
  iceCandidates: candidates.map(iceCandidateOf),
  dtlsParameters: { role: ROLES[parameters.setup], fingerprints: structuredClone(parameters.fingerprints) },
});

/** Returns the codecs that have one of the `names`, and the extension IDs. Throws a TypeError if there is no such codec. */
export function formatsOf(
  parameters: RtpParameters,
  names: readonly string[],
): { codecs: [RtcCodec, ...RtcCodec[]]; extensions: ExtensionIds } {
  checked(rtpSchema, parameters, 'RTP parameters');
  const [first, ...rest] = parameters.codecs.flatMap(({ mimeType, payloadType, clockRate, rtcpFeedback = [] }): RtcCodec[] => {
    const name = names.find((each) => each.toLowerCase() === mimeType.slice('audio/'.length).toLowerCase());
    if (name === undefined) return [];
    const repair = parameters.codecs.find((each) => /\/rtx$/i.test(each.mimeType) && Number(each.parameters?.apt) === payloadType);
    const feedback = rtcpFeedback.map(({ type, parameter }) => (parameter ? `${type} ${parameter}` : type));
    return [{ name, payloadType, clockRateHz: clockRate, feedback, repairType: repair?.payloadType ?? null }];
  });
  if (first === undefined)
    throw new TypeError(`the RTP parameters have ${parameters.codecs[0]?.mimeType}, but the codec must be one of ${names.join(', ')}`);
  const idOf = (uri: string): number => parameters.headerExtensions?.find((each) => each.uri === uri)?.id ?? 0;
  const extensions = Object.fromEntries(Object.entries(EXTENSIONS).map(([name, uri]) => [name, idOf(uri)])) as ExtensionIds;
  return { codecs: [first, ...rest], extensions };
}

function codecCapabilitiesOf(kind: MediaKind, { name, payloadType, clockRateHz, channels, fmtp, feedback, repairType }: RtcCodec) {
  const pairs = (fmtp?.split(';') ?? []).map((pair) => pair.split('='));
  // A profile-level-id is hexadecimal even if it has only digits.
  const parameters = Object.fromEntries(pairs.map(([key, text = '']) => [key, /^\d{1,5}$/.test(text) ? Number(text) : text]));
  const rtcpFeedback = feedback.map((each) => each.split(' ')).map(([type = '', parameter = '']) => ({ type, parameter }));
  const shared = { kind, clockRate: clockRateHz, ...(kind === 'audio' && { channels: channels ?? 1 }) };
  const codec = { ...shared, mimeType: `${kind}/${name}`, preferredPayloadType: payloadType, parameters, rtcpFeedback };
  if (repairType === null) return [codec];
  return [
    codec,
    { ...shared, mimeType: `${kind}/rtx`, preferredPayloadType: repairType, parameters: { apt: payloadType }, rtcpFeedback: [] },
  ];
}

/** Returns what a profile can send, or with null what can be received. */
export function capabilitiesOf(sends: PublishProfile | null): RtpCapabilities {
  const formats = RTC_MEDIA_KINDS.map((kind) => ({ kind, ...localFormats(kind, sends) }));
  return {
    codecs: formats.flatMap(({ kind, codecs }) => codecs.flatMap((codec) => codecCapabilitiesOf(kind, codec))),
    headerExtensions: formats.flatMap(({ kind, extensions }) =>
      Object.entries(EXTENSIONS)
        .map(([name, uri]) => ({ kind, uri, preferredId: extensions[name as keyof ExtensionIds] }))
        .filter(({ preferredId }) => preferredId !== 0),
    ),
  };
}
