// Artifact store backed by an S3 bucket or an S3-compatible service (Swift s3api, GCS interoperability, MinIO). Only
// the s3-*.ts files import @aws-sdk/client-s3.
//
// Compatibility notes:
// - Only Upload may send a body (s3-upload.ts).
// - Objects are deleted individually, because DeleteObjects requires a checksum that compatible stores do not support.
// - A HEAD response has no body, so the check lists first, which distinguishes a wrong endpoint from a missing bucket.
// - SDK checksums are sent only where S3 requires them. The SHA-256 is stored in the object's metadata.

import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { DeleteObjectCommand, GetObjectCommand, HeadObjectCommand, ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import { type AwsLogin, createLogin } from '../api/aws-login.ts';
import type { ProxyRoutes } from '../api/outbound.ts';
import { validateKey } from '../results/storage/artifacts/address.ts';
import { type HashedFile, hashFile, localFileProblem, receiveFile } from '../results/storage/artifacts/files.ts';
import { partBytesFor, type UploadRequest } from '../results/storage/artifacts/resume.ts';
import {
  type ArtifactInfo,
  type ArtifactStore,
  LIST_PAGE_MAX,
  type PutReceipt,
  type StoreCause,
  type StoreProblem,
  type StoreResult,
  storeFailure,
  storeOk,
} from '../results/storage/artifacts/store.ts';
import { s3CauseOf, s3HintFor, s3ProblemOf } from './s3-problems.ts';
import { createRoutingHandler } from './s3-routes.ts';
import { HASH_METADATA, uploadFile, uploadStatePath } from './s3-upload.ts';

export interface S3StoreInit {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /**
   * Reads AWS_ENDPOINT_URL_S3, AWS_REGION, AWS_ACCESS_KEY_ID and similar variables. Unset values fall back to the AWS
   * default chain (profiles, instance roles).
   */
  readonly environment: (name: string) => string | undefined;
  readonly routes?: ProxyRoutes | undefined;
  readonly partBytes?: number;
  /** Maximum number of attempts per request. */
  readonly attemptsMax?: number;
  /** A connection that is idle for this long is considered dead. */
  readonly idleMsMax?: number;
  /** Time limit for `check`, after which the store is reported as slow. */
  readonly checkMsMax?: number;
}

/** The S3 minimum for all parts but the last. A part in flight uses about five times its size in memory. */
const PART_BYTES = 5 * 1024 * 1024;
const ATTEMPTS_MAX = 3;
const CONNECT_MS_MAX = 10_000;
const IDLE_MS_MAX = 30_000;
const PROBE_KEY = 'quilt-probe';
/** Together with CHECK_MS_MAX, this rejects a store slower than 100 kbit/s, which is too slow even for logs. */
const PROBE_BYTES = 256 * 1024;
const CHECK_MS_MAX = 20_000;

const isSameContent = (remote: ArtifactInfo | null, { sizeBytes, sha256 }: HashedFile): boolean =>
  remote?.sizeBytes === sizeBytes && remote.sha256 === sha256;

export function createS3Store(init: S3StoreInit): ArtifactStore {
  const { bucket, prefix, environment } = init;
  const endpoint = environment('AWS_ENDPOINT_URL_S3') ?? environment('AWS_ENDPOINT_URL') ?? null;
  const client = createClient(init, endpoint);
  const partBytes = init.partBytes ?? PART_BYTES;
  const failure = (cause: StoreCause, message: string) => storeFailure(cause, message, s3HintFor(cause, { bucket, endpoint }));
  const address = `s3://${bucket}/${prefix}`.replace(/\/$/, '');
  const locationOf = (key: string): { Bucket: string; Key: string } => ({ Bucket: bucket, Key: `${prefix}${key}` });

  const guarded = async <T>(
    operation: string,
    key: string,
    signal: AbortSignal,
    action: () => Promise<StoreResult<T>>,
  ): Promise<StoreResult<T>> => {
    const keyError = validateKey(key);
    if (keyError !== null) return storeFailure('invalid', keyError, 'choose another key');
    try {
      signal.throwIfAborted();
      return await action();
    } catch (error) {
      if (signal.aborted) return storeFailure('aborted', `${operation} ${key}: aborted`, 'try again');
      const { path } = error as NodeJS.ErrnoException;
      if (typeof path === 'string') return { ok: false, problems: [localFileProblem(error, path)] };
      return { ok: false, problems: [s3ProblemOf(error, { bucket, endpoint, operation: `${operation} ${key}` })] };
    }
  };

  const head = async (key: string, signal: AbortSignal): Promise<ArtifactInfo | null> => {
    try {
      const { ContentLength = 0, Metadata } = await client.send(new HeadObjectCommand(locationOf(key)), { abortSignal: signal });
      return { key, sizeBytes: ContentLength, sha256: Metadata?.[HASH_METADATA] ?? null };
    } catch (error) {
      if ((error as Error).name === 'NotFound' || (error as Error).name === 'NoSuchKey') return null;
      throw error;
    }
  };

  const putFile: ArtifactStore['putFile'] = (key, path, { signal, sha256, onNote: note = () => {} }) =>
    guarded('put', key, signal, async (): Promise<StoreResult<PutReceipt>> => {
      const hashed = sha256 === undefined ? await hashFile(path, signal) : { sizeBytes: (await stat(path)).size, sha256 };
      const uploadRequest: UploadRequest = {
        store: `${endpoint ?? ''}|${address}`,
        key,
        ...hashed,
        partBytes: partBytesFor(hashed.sizeBytes, partBytes),
      };
      if (await isAlreadyUploaded(path, hashed, () => head(key, signal)))
        return storeOk({ key, ...hashed, resumedBytes: hashed.sizeBytes });
      const { resumedBytes } = await uploadFile({ client, bucket, objectKey: locationOf(key).Key, path, uploadRequest, signal, note });
      const remote = await head(key, signal);
      if (remote === null)
        return failure('store-fault', `${key}: the store accepted the upload but reports that the object does not exist`);
      if (!isSameContent(remote, hashed))
        return failure('corrupt', `${key}: the store has ${remote.sizeBytes} bytes, hash ${remote.sha256}`);
      return storeOk({ key, ...hashed, resumedBytes });
    });

  const getFile: ArtifactStore['getFile'] = (key, path, signal) =>
    guarded('get', key, signal, async (): Promise<StoreResult<ArtifactInfo>> => {
      const { Body, Metadata } = await client.send(new GetObjectCommand(locationOf(key)), { abortSignal: signal });
      const expectedSha256 = Metadata?.[HASH_METADATA] ?? null;
      const received = await receiveFile(Body as Readable, path, expectedSha256);
      return received.ok ? storeOk({ key, sizeBytes: received.value.sizeBytes, sha256: expectedSha256 }) : received;
    });

  const list: ArtifactStore['list'] = (keyPrefix, after, signal, limit = LIST_PAGE_MAX) =>
    guarded('list', PROBE_KEY, signal, async () => {
      const StartAfter = after === '' ? undefined : `${prefix}${after}`;
      const request = { Bucket: bucket, Prefix: `${prefix}${keyPrefix}`, MaxKeys: Math.min(limit, LIST_PAGE_MAX), StartAfter };
      const page = await client.send(new ListObjectsV2Command(request), { abortSignal: signal });
      if (page.Name === undefined) return failure('wrong-endpoint', `${address}: the response is not an S3 object listing`);
      const items = (page.Contents ?? []).map(({ Key = '', Size = 0 }) => ({ key: Key.slice(prefix.length), sizeBytes: Size }));
      return storeOk({ items, next: page.IsTruncated === true ? (items.at(-1)?.key ?? null) : null });
    });

  const remove: ArtifactStore['delete'] = (key, signal) =>
    guarded('delete', key, signal, async () => {
      await client.send(new DeleteObjectCommand(locationOf(key)), { abortSignal: signal });
      return storeOk(null);
    });

  const store: ArtifactStore = {
    address,
    putFile,
    getFile,
    list,
    delete: remove,
    head: (key, signal) => guarded('head', key, signal, async () => storeOk(await head(key, signal))),
    check: (signal) => checkWithDeadline(store, signal, init.checkMsMax ?? CHECK_MS_MAX, s3HintFor('slow', { bucket, endpoint })),
    close: () => client.destroy(),
  };
  return store;
}

/** Detects an earlier attempt that was interrupted after the upload had completed but before the response arrived. */
async function isAlreadyUploaded(path: string, hashed: HashedFile, head: () => Promise<ArtifactInfo | null>): Promise<boolean> {
  if (!existsSync(uploadStatePath(path)) || !isSameContent(await head(), hashed)) return false;
  await rm(uploadStatePath(path), { force: true });
  return true;
}

/**
 * Resolves the region as the AWS tools do: from the environment, then from the profile. A launched instance that uses
 * the same bucket has neither.
 */
export async function resolveLocalRegion(environment: (name: string) => string | undefined): Promise<string> {
  const configuredRegion = environment('AWS_REGION') ?? environment('AWS_DEFAULT_REGION');
  if (configuredRegion !== undefined) return configuredRegion;
  const client = new S3Client({});
  try {
    return await client.config.region();
  } catch {
    // No profile specifies a region, and the SDK has no default.
    return 'us-east-1';
  } finally {
    client.destroy();
  }
}

/** The operator may have logged in again since the keys were read. */
function renewRejectedCredentials({ middlewareStack }: S3Client, login: AwsLogin): void {
  middlewareStack.add(
    (next) => async (args) => {
      const keys = await login.keys();
      return next(args).catch(async (error) => {
        if (s3CauseOf(error) !== 'credentials' || !(await login.renew(keys))) throw error;
        return next(args);
      });
    },
    { step: 'initialize', name: 'quiltRenewCredentials' },
  );
}

function openLogin(environment: S3StoreInit['environment'], region: () => Promise<string>, requestHandler: object): AwsLogin {
  const accessKeyId = environment('AWS_ACCESS_KEY_ID');
  const secretAccessKey = environment('AWS_SECRET_ACCESS_KEY');
  if (accessKeyId !== undefined && secretAccessKey !== undefined) {
    const keys = { accessKeyId, secretAccessKey, sessionToken: environment('AWS_SESSION_TOKEN') };
    return createLogin(() => async () => keys);
  }
  // The client passes these on to the SDK's credential chain, whose SSO clients do not inherit the request handler.
  const chainOptions = { ignoreCache: true, clientConfig: { requestHandler } };
  return createLogin(() => new S3Client({ region, requestHandler, ...chainOptions }).config.credentials);
}

function createClient({ environment, ...init }: S3StoreInit, endpoint: string | null): S3Client {
  const timeouts = { connectionTimeout: CONNECT_MS_MAX, socketTimeout: init.idleMsMax ?? IDLE_MS_MAX };
  const requestHandler = init.routes === undefined ? timeouts : createRoutingHandler(timeouts, init.routes);
  let resolvedRegion: Promise<string> | undefined;
  const region = (): Promise<string> => {
    resolvedRegion ??= resolveLocalRegion(environment);
    return resolvedRegion;
  };
  const login = openLogin(environment, region, requestHandler);
  const client = new S3Client({
    region,
    credentials: login.keys,
    ...(endpoint === null ? {} : { endpoint, forcePathStyle: true }),
    maxAttempts: init.attemptsMax ?? ATTEMPTS_MAX,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler,
  });
  renewRejectedCredentials(client, login);
  return client;
}

async function checkWithDeadline(
  store: ArtifactStore,
  signal: AbortSignal,
  timeoutMs: number,
  hint: string,
): Promise<readonly StoreProblem[]> {
  const deadline = AbortSignal.timeout(timeoutMs);
  const problems = await check(store, AbortSignal.any([signal, deadline]));
  const isTimedOut = deadline.aborted && !signal.aborted && problems.some(({ cause }) => cause === 'aborted');
  return isTimedOut
    ? storeFailure('slow', `${store.address}: writing and reading ${PROBE_BYTES} bytes took more than ${timeoutMs} ms`, hint).problems
    : problems;
}

/**
 * Lists first, which distinguishes a missing bucket, wrong credentials and a wrong endpoint. Then uploads, downloads
 * and deletes a probe object.
 */
async function check(store: ArtifactStore, signal: AbortSignal): Promise<readonly StoreProblem[]> {
  const listed = await store.list('', '', signal);
  // S3 names the missing resource in its response. A bare 404 for a listing comes from another kind of server.
  if (!listed.ok && listed.problems[0]?.cause === 'not-found')
    return storeFailure('wrong-endpoint', `${store.address}: the server does not implement the S3 API`, 'correct AWS_ENDPOINT_URL_S3')
      .problems;
  if (!listed.ok) return listed.problems;
  // The key is random because nodes probe concurrently, and instances of one image have the same process IDs.
  const key = `${PROBE_KEY}-${randomUUID()}`;
  const path = join(tmpdir(), key);
  try {
    await writeFile(path, Buffer.alloc(PROBE_BYTES, PROBE_KEY), { mode: 0o600 });
    const uploaded = await store.putFile(key, path, { signal });
    if (!uploaded.ok) return uploaded.problems;
    const downloaded = await store.getFile(key, path, signal);
    if (!downloaded.ok) return downloaded.problems;
    const deleted = await store.delete(key, signal);
    return deleted.ok ? [] : deleted.problems;
  } catch (error) {
    return [localFileProblem(error, path)];
  } finally {
    await rm(path, { force: true });
  }
}
