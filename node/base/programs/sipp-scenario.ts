// Scans a user's SIPp scenario (XML) for the files that it needs and for encodings that SIPp cannot read. SIPp accepts
// input that is not well-formed XML (a bare & or < in a regular expression), so this module uses patterns instead of a
// parser.

import { dirname, isAbsolute, join } from 'node:path';
import { decodeTextOrXml, encodingOfByteOrderMark, withLineFeeds } from '../decode-text.ts';
import { fail, ok, type Problem, type Result, withFileInMessage } from '../errors.ts';

const MEDIA_ATTRIBUTE = /\b(?:play_pcap_(?:audio|video|image)|rtp_stream)\s*=\s*(?:"([^"]*)"|'([^']*)')/g;
/** `rtp_stream` values that are commands or generated patterns, not files. */
const NON_FILE_VALUE = /^(pause|resume|[av]pattern|$)/;

/** The first message. Preceding elements, such as <nop> and <pause>, are irrelevant. */
const FIRST_MESSAGE = /<(?:send|recv|sendCmd|recvCmd)\b[^>]*>/;
/** `[field2]`, and `[field2 file="other.csv"]`, which names its file. */
const FIELD = /\[field(\d+)(\s[^\]]*\bfile\s*=)?/g;

export interface SippRequirements {
  /** Paths of the media files that the scenario plays, as written. */
  readonly media: readonly string[];
  /** Whether the scenario starts by receiving a request (a server scenario). */
  readonly isServer: boolean;
  /** Number of fields that it reads from the first injection file. */
  readonly fields: number;
}

export function sippRequirementsOf(bytes: Uint8Array): Result<SippRequirements> {
  const decoded = decodeTextOrXml(bytes);
  if (!decoded.ok) return decoded;
  const text = decoded.value.replace(/<!--.*?-->/gs, '');
  if (!text.includes('<scenario')) return fail({ code: 'QUILT_SIPP_XML', message: 'contains no <scenario> element' });
  const paths = [...text.matchAll(MEDIA_ATTRIBUTE)].map(
    ([, doubleQuoted, singleQuoted]) => (doubleQuoted ?? singleQuoted ?? '').split(',')[0] as string,
  );
  const defaultFileFields = [...text.matchAll(FIELD)].filter(([, , file]) => file === undefined);
  return ok({
    media: [...new Set(paths.filter((path) => !NON_FILE_VALUE.test(path)))],
    isServer: /^<recv\b[^>]*\srequest\s*=/.test(FIRST_MESSAGE.exec(text)?.[0] ?? ''),
    fields: defaultFileFields.reduce((count, [, index]) => Math.max(count, Number(index) + 1), 0),
  });
}

/**
 * Converts a scenario to text that SIPp can read, or returns null if no conversion is needed. SIPp supports neither
 * byte order marks nor UTF-16, and does not treat a lone CR as a line ending.
 */
export function normalizeSippXml(bytes: Uint8Array): string | null {
  if (encodingOfByteOrderMark(bytes) === undefined && !/\r(?!\n)/.test(Buffer.from(bytes).toString('latin1'))) return null;
  const decoded = decodeTextOrXml(bytes);
  return decoded.ok ? withLineFeeds(decoded.value).replace(/encoding\s*=\s*(["'])[^"']*\1/, 'encoding="UTF-8"') : null;
}

export interface SippFileAccess {
  readonly fileExists: (path: string) => boolean;
  readonly read: (path: string) => Result<Uint8Array>;
}

/**
 * Checks that the media files played by the scenario at `path` exist, so that they can be bundled. `key` is the
 * scenario key that names the file.
 */
export function mediaProblems(path: string, files: SippFileAccess, key: string): Problem[] {
  const bytes = files.read(path);
  const requirements = bytes.ok ? sippRequirementsOf(bytes.value) : bytes;
  if (!requirements.ok) return requirements.problems.map((problem) => ({ ...withFileInMessage(path, problem), key }));
  const missing = requirements.value.media.filter(
    (mediaPath) => !isAbsolute(mediaPath) && !files.fileExists(join(dirname(path), mediaPath)),
  );
  const hint = 'media paths are relative to the XML file';
  return missing.map((mediaPath) => ({ code: 'QUILT_SIPP_FILE', message: `${path} plays ${mediaPath}, which does not exist`, hint, key }));
}
