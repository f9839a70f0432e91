// Decides whether an interrupted multipart upload resumes or restarts. It resumes only if the local state file, the
// requested upload and the store's part list (S3 ListParts) agree; restarting costs bandwidth but never correctness. A
// part counts as uploaded if the store lists it with the recorded ETag or with the MD5 of its bytes. The MD5 covers a
// crash between receiving the response and recording it.

import * as z from 'zod';
import { parseJson } from '../../../base/json-path.ts';

/** S3 limit on the number of parts. */
export const PARTS_MAX = 10_000;

/** Parts are numbered from 1. `tag` is the store's ETag, including any quotes. */
const partSchema = z.object({ number: z.int(), tag: z.string(), sizeBytes: z.int() });
const uploadStateSchema = z.object({
  version: z.literal(1),
  store: z.string().min(1),
  key: z.string().min(1),
  sizeBytes: z.int(),
  sha256: z.string().min(1),
  partBytes: z.int(),
  uploadId: z.string().min(1),
  parts: z.array(partSchema).max(PARTS_MAX).readonly(),
});

export type UploadedFilePart = Readonly<z.infer<typeof partSchema>>;
export type UploadState = Readonly<z.infer<typeof uploadStateSchema>>;
export type UploadRequest = Omit<UploadState, 'version' | 'uploadId' | 'parts'>;

export type ListedParts =
  | { readonly kind: 'listed'; readonly parts: readonly UploadedFilePart[] }
  /** The upload no longer exists: it was completed, aborted or has expired. */
  | { readonly kind: 'gone' }
  /** The store does not support ListParts or rejected the request. */
  | { readonly kind: 'unlisted'; readonly why: string };

export type ResumePlan =
  | { readonly kind: 'fresh'; readonly why: string; readonly abandonedUploadId: string | null }
  | {
      readonly kind: 'resume';
      readonly uploadId: string;
      readonly recorded: readonly UploadedFilePart[];
      readonly listed: readonly UploadedFilePart[];
    };

const STATE_CHARACTERS_MAX = 4_000_000;
const MEBIBYTE = 1024 * 1024;

/**
 * Returns the smallest part size that is at least `wantedBytes` and keeps the file within PARTS_MAX parts. The result
 * is deterministic, because an upload can only resume with the same part size.
 */
export function partBytesFor(sizeBytes: number, wantedBytes: number): number {
  const partBytesMin = Math.ceil(sizeBytes / PARTS_MAX);
  return Math.max(wantedBytes, Math.ceil(partBytesMin / MEBIBYTE) * MEBIBYTE);
}

/** Returns why the saved state does not match the requested upload, or null if it matches. */
export function uploadStateMismatch(state: UploadState, request: UploadRequest): string | null {
  if (state.store !== request.store || state.key !== request.key) return 'the destination has changed';
  if (state.sizeBytes !== request.sizeBytes || state.sha256 !== request.sha256) return 'the file has changed';
  if (state.partBytes !== request.partBytes) return 'the part size has changed';
  return null;
}

export function planResume(state: UploadState, listed: ListedParts): ResumePlan {
  const { uploadId, parts } = state;
  if (listed.kind === 'gone') return { kind: 'fresh', why: 'the upload no longer exists in the store', abandonedUploadId: null };
  if (listed.kind === 'unlisted') {
    return { kind: 'fresh', why: `the store did not list the uploaded parts (${listed.why})`, abandonedUploadId: uploadId };
  }
  return { kind: 'resume', uploadId, recorded: parts, listed: listed.parts };
}

const normalizeEtag = (tag: string): string => tag.replaceAll('"', '').toLowerCase();

/** Returns the part's ETag if the store already has exactly these bytes, otherwise null. */
export function uploadedPartEtag(
  plan: ResumePlan,
  part: { readonly number: number; readonly sizeBytes: number; readonly md5: string },
): string | null {
  if (plan.kind === 'fresh') return null;
  const listed = plan.listed.find(({ number }) => number === part.number);
  if (listed === undefined || listed.sizeBytes !== part.sizeBytes) return null;
  if (normalizeEtag(listed.tag) === part.md5) return listed.tag;
  // An encrypting store returns ETags that are not MD5 hashes, so the ETag must match the recorded one.
  const recorded = plan.recorded.find(({ number }) => number === part.number);
  return recorded !== undefined && normalizeEtag(recorded.tag) === normalizeEtag(listed.tag) && !isMd5(listed.tag) ? listed.tag : null;
}

const isMd5 = (tag: string): boolean => /^[0-9a-f]{32}$/.test(normalizeEtag(tag));

/** Returns true if the ETag shows that the store received different bytes. The ETags of an encrypting store cannot be checked. */
export function isEtagMismatch(tag: string, md5: string, isEncrypted: boolean): boolean {
  return !isEncrypted && isMd5(tag) && normalizeEtag(tag) !== md5;
}

/** Returns null if the text is not a valid state file: truncated, from another version, or from another program. */
export function parseUploadState(text: string): UploadState | null {
  if (text.length > STATE_CHARACTERS_MAX) return null;
  return uploadStateSchema.safeParse(parseJson(text)).data ?? null;
}
