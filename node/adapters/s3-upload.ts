// Resumable upload of one file to S3 through lib-storage's Upload; the caller handles retries. Upload buffers each
// part, so checksums are sent as headers instead of a chunked trailer, which some compatible stores save as data
// (aws-sdk-js-v3 issue 6834 and others). Upload cannot resume, so it is given a client whose `send` skips parts that
// the store already has (results/storage/artifacts/resume.ts decides which). That client also adds Content-MD5, checks the returned
// ETag against it, and records each part in a state file next to the source.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  ListPartsCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { createGcTrigger } from '../base/gc-trigger.ts';
import {
  isEtagMismatch,
  type ListedParts,
  PARTS_MAX,
  parseUploadState,
  planResume,
  type ResumePlan,
  type UploadedFilePart,
  type UploadRequest,
  type UploadState,
  uploadedPartEtag,
  uploadStateMismatch,
} from '../results/storage/artifacts/resume.ts';
import type { StoreCause } from '../results/storage/artifacts/store.ts';
import { isUploadLost, s3CauseOf } from './s3-problems.ts';

export interface UploadInit {
  readonly client: S3Client;
  readonly bucket: string;
  /** Includes the store's prefix. */
  readonly objectKey: string;
  readonly path: string;
  readonly uploadRequest: UploadRequest;
  readonly signal: AbortSignal;
  readonly note: (note: string) => void;
}

/** Name of the user metadata (x-amz-meta-...) that holds the object's hash. */
export const HASH_METADATA = 'quilt-sha256';
const READ_BYTES = 256 * 1024;

const PERMANENT_LIST_FAILURES: ReadonlySet<StoreCause> = new Set<StoreCause>(['denied', 'invalid', 'not-found', 'wrong-endpoint']);

/** Returns the path of the state file that an interrupted upload leaves next to its source. */
export const uploadStatePath = (path: string): string => `${path}.upload`;

/** The data changed in transit. The store keeps the corrupted copy, so the upload must be repeated. */
export class UploadCorruptedError extends Error {
  override readonly name = 'BadDigest';
}

/** Uploads a file and returns the number of bytes that resuming saved. Throws the client's exceptions. */
export async function uploadFile(init: UploadInit): Promise<{ resumedBytes: number }> {
  const { bucket, objectKey, path, uploadRequest, signal } = init;
  const statsBefore = await stat(path);
  const statePath = uploadStatePath(path);
  const plan = await planUpload(init, statePath);
  const tracker = createPartTracker(init, plan, statePath);
  const abortController = new AbortController();
  const abort = (): void => abortController.abort();
  signal.addEventListener('abort', abort);
  const body = createReadStream(path, { highWaterMark: READ_BYTES });
  try {
    const upload = new Upload({
      client: tracker.client,
      partSize: uploadRequest.partBytes,
      // Each part in flight is held in memory.
      queueSize: 1,
      leavePartsOnError: true,
      abortController,
      params: { Bucket: bucket, Key: objectKey, Body: body, Metadata: { [HASH_METADATA]: uploadRequest.sha256 } },
    });
    if (signal.aborted) abort();
    await upload.done();
    const after = await stat(path);
    if (after.size !== statsBefore.size || after.mtimeMs !== statsBefore.mtimeMs)
      throw new UploadCorruptedError('the file changed during the upload');
    await rm(statePath, { force: true });
    return { resumedBytes: tracker.resumedBytes() };
  } catch (error) {
    abort();
    await tracker.whenSaved();
    if (isUploadLost(error) || error instanceof UploadCorruptedError) await rm(statePath, { force: true });
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
    body.destroy();
  }
}

async function planUpload(init: UploadInit, statePath: string): Promise<ResumePlan> {
  const text = await readFile(statePath, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
  if (text === null) return { kind: 'fresh', why: 'it is new', abandonedUploadId: null };
  const state = parseUploadState(text);
  const mismatch = state === null ? 'the upload state file is invalid' : uploadStateMismatch(state, init.uploadRequest);
  const plan: ResumePlan =
    state === null || mismatch !== null
      ? { kind: 'fresh', why: mismatch ?? '', abandonedUploadId: state?.store === init.uploadRequest.store ? state.uploadId : null }
      : planResume(state, await listParts(init, state.uploadId));
  if (plan.kind === 'fresh') {
    init.note(`restarting the upload of ${init.objectKey}: ${plan.why}`);
    await rm(statePath, { force: true });
    if (plan.abandonedUploadId !== null && state?.key === init.uploadRequest.key) await abortUpload(init, plan.abandonedUploadId);
  } else {
    init.note(`resuming the upload of ${init.objectKey}: the store lists ${plan.listed.length} parts`);
  }
  return plan;
}

async function listParts({ client, bucket, objectKey, signal }: UploadInit, uploadId: string): Promise<ListedParts> {
  const parts: UploadedFilePart[] = [];
  let after: string | undefined;
  try {
    do {
      const page = await client.send(
        new ListPartsCommand({ Bucket: bucket, Key: objectKey, UploadId: uploadId, PartNumberMarker: after }),
        { abortSignal: signal },
      );
      for (const { PartNumber = 0, ETag = '', Size = -1 } of page.Parts ?? [])
        parts.push({ number: PartNumber, tag: ETag, sizeBytes: Size });
      after = page.IsTruncated === true ? page.NextPartNumberMarker : undefined;
    } while (after !== undefined && parts.length < PARTS_MAX);
    return { kind: 'listed', parts };
  } catch (error) {
    if (isUploadLost(error)) return { kind: 'gone' };
    const status = (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode;
    // ListParts is unsupported (some stores treat it as GetObject) or denied, so the upload restarts. Other errors may
    // be transient, and the uploaded parts are worth a retry.
    if (status === 501 || PERMANENT_LIST_FAILURES.has(s3CauseOf(error))) return { kind: 'unlisted', why: (error as Error).name };
    throw error;
  }
}

async function abortUpload({ client, bucket, objectKey, signal, note }: UploadInit, uploadId: string): Promise<void> {
  try {
    await client.send(new AbortMultipartUploadCommand({ Bucket: bucket, Key: objectKey, UploadId: uploadId }), { abortSignal: signal });
  } catch (error) {
    if (!isUploadLost(error))
      note(
        `parts of an abandoned upload of ${objectKey} may remain in the store (${(error as Error).name}): add a lifecycle rule that aborts incomplete uploads`,
      );
  }
}

type Send = (command: unknown, options?: object) => Promise<Record<string, unknown>>;

function createPartTracker(init: UploadInit, plan: ResumePlan, statePath: string) {
  const { client, uploadRequest, signal } = init;
  const send: Send = (command) => (client.send as unknown as Send).call(client, command, { abortSignal: signal });
  const parts = new Map<number, UploadedFilePart>();
  const gcTrigger = createGcTrigger('major', uploadRequest.partBytes);
  let resumedBytes = 0;
  let uploadId = plan.kind === 'resume' ? plan.uploadId : '';
  let pendingWrite: Promise<unknown> = Promise.resolve();
  const saveState = (): Promise<unknown> => {
    const state: UploadState = { version: 1, ...uploadRequest, uploadId, parts: [...parts.values()] };
    pendingWrite = pendingWrite.then(() => writeAtomically(statePath, JSON.stringify(state)));
    return pendingWrite;
  };

  const sendPart = async (command: UploadPartCommand): Promise<Record<string, unknown>> => {
    const bytes = command.input.Body as Uint8Array;
    const number = command.input.PartNumber ?? 0;
    const md5 = createHash('md5').update(bytes).digest();
    const part = { number, sizeBytes: bytes.byteLength, md5: md5.toString('hex') };
    const existingEtag = uploadedPartEtag(plan, part);
    if (existingEtag !== null) resumedBytes += part.sizeBytes;
    const etag = existingEtag ?? (await sendVerified(send, command, md5));
    parts.set(number, { number, tag: etag, sizeBytes: part.sizeBytes });
    gcTrigger.addGarbage(part.sizeBytes);
    if (existingEtag === null) await saveState();
    return { ETag: etag };
  };

  const trackingSend: Send = async (command) => {
    if (command instanceof CreateMultipartUploadCommand) {
      if (uploadId !== '') return { UploadId: uploadId };
      const created = await send(command);
      uploadId = String(created.UploadId);
      await saveState();
      return created;
    }
    if (command instanceof UploadPartCommand) return sendPart(command);
    if (command instanceof PutObjectCommand) {
      const md5 = createHash('md5')
        .update(command.input.Body as Uint8Array)
        .digest();
      return { ETag: await sendVerified(send, command, md5) };
    }
    // Let pending writes of the state file finish before the upload completes.
    if (command instanceof CompleteMultipartUploadCommand) await pendingWrite;
    return send(command);
  };
  const facade = Object.create(client, { send: { value: trackingSend } }) as S3Client;
  return { client: facade, resumedBytes: () => resumedBytes, whenSaved: () => pendingWrite.catch(() => undefined) };
}

/** Sends a body with its Content-MD5, verifies the returned ETag, and returns it. */
async function sendVerified(send: Send, command: PutObjectCommand | UploadPartCommand, md5: Buffer): Promise<string> {
  command.input.ContentMD5 = md5.toString('base64');
  const response = await send(command);
  const etag = String(response.ETag ?? '');
  const isEncrypted = response.SSECustomerAlgorithm !== undefined || String(response.ServerSideEncryption ?? 'AES256') !== 'AES256';
  if (isEtagMismatch(etag, md5.toString('hex'), isEncrypted)) {
    throw new UploadCorruptedError(`the store returned ETag ${etag} for data with MD5 ${md5.toString('hex')}`);
  }
  return etag;
}

async function writeAtomically(path: string, text: string): Promise<void> {
  await writeFile(`${path}.part`, text, { mode: 0o600, flush: true });
  await rename(`${path}.part`, path);
}
