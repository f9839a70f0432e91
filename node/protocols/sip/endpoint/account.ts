// The scenario options that describe a SIP user, and their templates. Phones and WebRTC participants share them.

import * as z from 'zod';
import type { Problem } from '../../../base/errors.ts';
import { durationSchema, headersSchema } from '../../../plan/option-schemas.ts';
import { compileTemplate, joinTemplates, type Template, type TemplateEscape } from '../../../plan/template.ts';
import { toUserPart } from '../codec/uri.ts';

export const identityOptions = {
  from: z.string().optional().describe("The phone's own address. The default is `sip:${endpoint.id}@` followed by the server's host."),
  displayName: z.string().optional().describe('Display name in the From header.'),
  auth: z
    .strictObject({ user: z.string().min(1).describe('User name.'), password: z.string().describe('Password.') })
    .optional()
    .describe('Credentials for digest challenges with status 401 or 407, using MD5 or SHA-256 (RFC 8760).'),
};

export const registerOptions = {
  registrar: z.string().optional().describe('Request-URI; default: sip:DOMAIN of `from`.'),
  expires: durationSchema.default(600_000).describe('Lifetime of the registration to request. The endpoint renews it before it expires.'),
};

export const inviteOptions = {
  headers: headersSchema.default({}).describe('Additional headers of the INVITE.'),
  sessionExpires: durationSchema.optional().describe('Session timer to request (RFC 4028). The minimum is 90 s.'),
};

export const keepAliveIntervalSchema = durationSchema
  .refine((ms) => ms >= 100, { message: 'at least 100ms' })
  .default(29_000)
  .describe('Keep-alives are sent at 80 to 100% of this interval. The first comes at a random time within it.');

export const userAgentSchema = z.string().default('quilt-swarm').describe('Value of the User-Agent header.');

type AccountOptions = z.output<z.ZodObject<typeof identityOptions & typeof inviteOptions>> & {
  readonly register?: z.output<z.ZodObject<typeof registerOptions>> | undefined;
};

/** Compiles a URI template. Values inserted before the @ are normalized as a user part; a value that is the whole URI is left unchanged. */
export function compileUri(uri: string): Template {
  const escapeUserPart: TemplateEscape = (prefix) =>
    /^tel:$/i.test(prefix) || (/^sips?:[^@]*$/i.test(prefix) && uri.includes('@', prefix.length)) ? toUserPart : undefined;
  return compileTemplate(uri, escapeUserPart);
}

/** Joins the text into one line, as headers require. Table cells and YAML blocks may contain line breaks. */
const compileSingleLine = (text: string): Template =>
  joinTemplates([compileTemplate(text)], ([line = '']) => line.trim().replace(/\s*[\r\n]\s*/g, ' '));

/** `host` is the server's host as it is written in a URI. */
export function compileAccount(options: AccountOptions, scheme: 'sip' | 'sips', host: string) {
  const { auth, displayName = '', from = `${scheme}:\${endpoint.id}@${host}` } = options;
  const domain = /@([^;>?]+)/.exec(from)?.[1] ?? host;
  return {
    from: compileUri(from),
    displayName: compileSingleLine(displayName),
    auth: auth === undefined ? null : { user: compileTemplate(auth.user), password: compileTemplate(auth.password) },
    registrar: compileUri(options.register?.registrar ?? `${scheme}:${domain}`),
    headers: Object.entries(options.headers).map(([name, value]) => [name, compileSingleLine(value)] as const),
  };
}

/** Takes URI templates by their keys. */
export const uriProblems = (uris: Readonly<Record<string, string | undefined>>): Problem[] =>
  Object.entries(uris)
    .filter(([, uri]) => uri !== undefined && !/^(sips?:|tel:|\$\{)/.test(uri))
    .map(([key, uri]) => ({ code: 'QUILT_SIP_URI', message: `not a SIP URI: ${uri}`, key, hint: 'use sip:USER@HOST' }));
