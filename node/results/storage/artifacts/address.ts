// Parses artifact store addresses (`dir:PATH` or `s3://BUCKET/PREFIX`) and validates object keys. Bucket names follow
// Amazon's "Bucket naming rules" for general purpose buckets, which every S3-compatible store accepts. Keys are
// restricted further: they must be valid file names on every system and safe in a URL, and path segments that begin
// with a dot are reserved for the directory store.

import { fail, ok, type Problem, type Result } from '../../../base/errors.ts';

export type StoreAddress =
  | { readonly kind: 'dir'; readonly path: string }
  /** `prefix` is empty or ends with a slash. */
  | { readonly kind: 's3'; readonly bucket: string; readonly prefix: string };

/** S3 and Swift allow 1024 characters, including the prefix. */
const KEY_CHARACTERS_MAX = 700;
const PREFIX_CHARACTERS_MAX = 200;
const SEGMENT_PATTERN = /^[A-Za-z0-9_=@+-][A-Za-z0-9._=@+-]{0,199}$/;
const BUCKET_PATTERN = /^(?!\d+\.\d+\.\d+\.\d+$)(?!.*\.\.)[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const ADDRESS_FORMATS = 'dir:PATH or s3://BUCKET/PREFIX';

export function parseStoreAddress(text: string): Result<StoreAddress> {
  if (text.startsWith('dir:')) {
    const path = text.slice('dir:'.length);
    if (path === '' || path.includes('\0')) return fail(badAddress(text, 'the folder path is missing', 'for example dir:artifacts'));
    return ok({ kind: 'dir', path });
  }
  if (!text.startsWith('s3://')) return fail(badAddress(text, 'expected a folder or an S3 bucket', `use ${ADDRESS_FORMATS}`));
  const [bucket = '', ...segments] = text.slice('s3://'.length).replace(/\/+$/, '').split('/');
  if (!BUCKET_PATTERN.test(bucket)) {
    const hint = 'use 3 to 63 lowercase letters, digits, dots and hyphens; set the endpoint URL in AWS_ENDPOINT_URL_S3';
    return fail(badAddress(text, `'${bucket}' is not a valid bucket name`, hint));
  }
  const prefix = segments.join('/');
  const keyError = segments.length === 0 ? null : validateKey(prefix);
  if (keyError !== null || prefix.length > PREFIX_CHARACTERS_MAX) {
    return fail(
      badAddress(text, keyError ?? 'the prefix is too long', `use at most ${PREFIX_CHARACTERS_MAX} characters after the bucket name`),
    );
  }
  return ok({ kind: 's3', bucket, prefix: prefix === '' ? '' : `${prefix}/` });
}

const badAddress = (text: string, reason: string, hint: string): Problem => ({
  code: 'QUILT_STORE_ADDRESS',
  message: `'${text}' is not a valid artifact store: ${reason}`,
  hint,
});

/** Returns the reason why the key is invalid, or null if it is valid. */
export function validateKey(key: string): string | null {
  if (key.length > KEY_CHARACTERS_MAX) return `a key can have at most ${KEY_CHARACTERS_MAX} characters`;
  for (const segment of key.split('/')) {
    if (!SEGMENT_PATTERN.test(segment))
      return `'${segment}' in '${key}' is empty, is too long, begins with a dot, or contains characters other than A-Za-z0-9._=@+-`;
  }
  return null;
}

/**
 * Converts a relative, slash-separated path to a key. Each disallowed byte, and the equals sign itself, is escaped as
 * =XX, so that no two paths map to the same key.
 */
export function pathToKey(path: string): string {
  const escapeBytes = (text: string): string =>
    [...Buffer.from(text)].map((byte) => `=${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('');
  return path
    .split('/')
    .map((segment) => segment.replaceAll(/[^A-Za-z0-9._@+-]+|^\./g, escapeBytes))
    .join('/');
}
