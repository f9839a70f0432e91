// The `values` section of a scenario: templates whose result is kept for a request, an iteration or a session, JSON Web
// Tokens (RFC 7519, with the algorithms of RFC 7518, section 3) and HMACs (RFC 2104). Templates use them as ${values.NAME}.

import { createHmac, createPrivateKey, type KeyObject, sign } from 'node:crypto';
import * as z from 'zod';
import { durationSchema, jsonSchema, secretSchema } from './option-schemas.ts';
import { compileJsonTemplate, compileTemplate, joinTemplates, type Template, type TemplateValues } from './template.ts';

const JWT_ALGORITHMS = ['HS256', 'HS384', 'HS512', 'RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512'] as const;
/** The curve that each ECDSA algorithm requires, by its names in OpenSSL and in the RFC. */
const CURVES: Readonly<Record<string, readonly [string, string]>> = {
  ES256: ['prime256v1', 'P-256'],
  ES384: ['secp384r1', 'P-384'],
  ES512: ['secp521r1', 'P-521'],
};
const EXPIRES_IN_MS_DEFAULT = 300_000;

const keyFields = {
  key: z
    .string()
    .min(1)
    .describe(
      'The shared secret or, for a JWT with `RS` or `ES`, an unencrypted private key in PEM format. It may ' +
        'differ between endpoints, as in `${data.key}`. The last line break of a file is ignored.',
    ),
  keyEncoding: z.enum(['utf8', 'base64', 'hex']).default('utf8').describe('How `key` is encoded.'),
};

const jwtSchema = z.strictObject({
  algorithm: z.enum(JWT_ALGORITHMS).default('HS256').describe('The signature algorithm.'),
  ...keyFields,
  claims: z
    .record(z.string(), jsonSchema)
    .default({})
    .describe('The payload. `iat` and `exp` are added unless you set them. Set a claim to `null` to omit it.'),
  header: z.record(z.string(), jsonSchema).default({}).describe('Header parameters besides `alg` and `typ`, such as `kid`.'),
  expiresIn: durationSchema.optional().describe('Time from now to `exp`. The default is five minutes.'),
});

const hmacSchema = z.strictObject({
  algorithm: z.enum(['sha1', 'sha256', 'sha384', 'sha512']).default('sha256').describe('The hash function.'),
  ...keyFields,
  message: z.string().describe('The text to sign. In a header, it may contain ${request.method}, ${request.path} and ${request.body}.'),
  encoding: z.enum(['hex', 'base64', 'base64url']).default('hex').describe('Encoding of the result.'),
});

const KINDS = ['value', 'jwt', 'hmac'] as const;

const definitionSchema = z
  .strictObject({
    value: z.string().optional().describe('A template. Use exactly one of `value`, `jwt` and `hmac`.'),
    jwt: jwtSchema.optional().describe('A signed JSON Web Token.'),
    hmac: hmacSchema.optional().describe('A keyed hash of a message.'),
    per: z
      .enum(['request', 'iteration', 'session'])
      .optional()
      .describe(
        'How long the result is kept. The default is `iteration` for `value`, and `request` for `jwt` and ' +
          '`hmac`. Outside an HTTP request, `request` means a new result for each use.',
      ),
    secret: secretSchema,
  })
  .refine((definition) => KINDS.filter((kind) => kind in definition).length === 1, {
    message: `a value needs exactly one of: ${KINDS.join(', ')}`,
  });

export const namedValueSchema = z.union([z.string().describe('Short for {value: ...}.'), definitionSchema]);

/** In a validated scenario, `key` is a template and never the name of a file. */
export type NamedValueOptions = z.output<typeof definitionSchema>;
type JwtOptions = z.output<typeof jwtSchema>;
type KeyOptions = Pick<JwtOptions, 'key' | 'keyEncoding'>;

export interface NamedValue {
  readonly per: NonNullable<NamedValueOptions['per']>;
  /** Returns undefined if a name has no value. Throws if a key that differs between sessions is invalid. */
  readonly render: (values: TemplateValues, local?: TemplateValues) => string | undefined;
}

export const lifetimeOf = ({ per, value }: Pick<NamedValueOptions, 'per' | 'value'>): NamedValue['per'] =>
  per ?? (value === undefined ? 'request' : 'iteration');

/** Throws an error that explains what is wrong with a constant key. */
export function compileNamedValue(options: NamedValueOptions): NamedValue {
  const { value = '', jwt, hmac } = options;
  const per = lifetimeOf(options);
  if (jwt !== undefined) return { per, render: compileJwt(jwt).render };
  if (hmac === undefined) return { per, render: compileTemplate(value).render };
  const key = compileKey(hmac, (bytes) => bytes);
  const digest = ([keyText = '', message = '']: readonly string[]): string =>
    createHmac(hmac.algorithm, key.parse(keyText)).update(message).digest(hmac.encoding);
  return { per, render: joinTemplates([key.template, compileTemplate(hmac.message)], digest).render };
}

const KEY_SYNTAX = { utf8: /./s, hex: /^(?:[\da-f]{2})+\s*$/i, base64: /^[\w+/\s-]{2,}=*\s*$/ } as const;

/** Parsing a private key costs more than signing with it, so the latest key is kept. */
function compileKey<Key>(options: KeyOptions, toKey: (bytes: Buffer) => Key): { template: Template; parse: (text: string) => Key } {
  const { keyEncoding } = options;
  const template = compileTemplate(options.key);
  let latest: { readonly text: string; readonly key: Key } | undefined;
  const parse = (text: string): Key => {
    if (latest?.text === text) return latest.key;
    if (!KEY_SYNTAX[keyEncoding].test(text)) throw new Error(text === '' ? 'the key is empty' : `the key is not valid ${keyEncoding}`);
    latest = { text, key: toKey(Buffer.from(text, keyEncoding)) };
    return latest.key;
  };
  if (template.constant !== undefined) parse(template.constant);
  return { template, parse };
}

function privateKeyOf(pem: Buffer, algorithm: JwtOptions['algorithm']): KeyObject {
  let key: KeyObject;
  try {
    // An environment file or a JSON file often has \n in place of the line breaks.
    key = createPrivateKey(pem.toString().replaceAll('\\n', '\n'));
  } catch {
    throw new Error(`${algorithm} needs an unencrypted private key in PEM format`);
  }
  const [curve, curveName] = CURVES[algorithm] ?? [];
  if (curve === undefined ? key.asymmetricKeyType !== 'rsa' : key.asymmetricKeyDetails?.namedCurve !== curve)
    throw new Error(`${algorithm} needs ${curve === undefined ? 'an RSA key' : `an EC key on the curve ${curveName}`}`);
  return key;
}

const base64Url = (text: string): string => Buffer.from(text).toString('base64url');

function compileJwt(options: JwtOptions): Template {
  const { algorithm, expiresIn = EXPIRES_IN_MS_DEFAULT } = options;
  const hash = `sha${algorithm.slice(2)}`;
  const signer = compileKey(options, (bytes): ((input: string) => string) => {
    if (algorithm.startsWith('HS')) {
      if (bytes.includes('-----BEGIN '))
        throw new Error(`${algorithm} needs a shared secret; for a PEM key, set algorithm to RS256 or ES256`);
      return (input) => createHmac(hash, bytes).update(input).digest('base64url');
    }
    const key = privateKeyOf(bytes, algorithm);
    return (input) => sign(hash, Buffer.from(input), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url');
  });
  const claims = { iat: '${now.unix}', exp: `\${now.unix + ${Math.round(expiresIn)}ms}`, ...options.claims };
  const parts = [
    signer.template,
    compileJsonTemplate({ typ: 'JWT', ...options.header, alg: algorithm }),
    compileJsonTemplate(Object.fromEntries(Object.entries(claims).filter(([, claim]) => claim !== null))),
  ];
  return joinTemplates(parts, ([keyText = '', header = '', payload = '']) => {
    const input = `${base64Url(header)}.${base64Url(payload)}`;
    return `${input}.${signer.parse(keyText)(input)}`;
  });
}
