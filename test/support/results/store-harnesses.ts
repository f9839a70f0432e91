// Artifact stores for tests: a folder, S3 on in-process fauxqs (which checks neither signatures nor checksums) and S3
// on a real Swift (strict). Each harness opens stores on an existing bucket, directly or through the fault proxy, and
// closes everything that it opened.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { createDirStore } from '../../../node/adapters/dir-store.ts';
import { createS3Store, type S3StoreInit } from '../../../node/adapters/s3-store.ts';
import type { ArtifactStore } from '../../../node/results/storage/artifacts/store.ts';
import { buildApp } from '../../../tools/lab/fauxqs.ts';
import { type SwiftServer, startSwift } from '../clouds/swift-server.ts';

export interface StoreHarness {
  /** Scratch folder for the test. */
  readonly folder: string;
  open(): ArtifactStore;
  close(): Promise<void>;
}

export interface S3Harness extends StoreHarness {
  readonly url: string;
  /** Opens a store with overridden environment variables and settings. */
  openWith(environment: Readonly<Record<string, string>>, changes?: Partial<S3StoreInit>): ArtifactStore;
  /** Client for direct requests to the server. */
  readonly client: S3Client;
  readonly bucket: string;
  /** False for fauxqs, which treats ListParts as GetObject. */
  readonly canListParts: boolean;
}

/** The minimum part size of S3, so that small files have several parts. */
export const PART_BYTES = 5 * 1024 * 1024;

export async function openDirHarness(): Promise<StoreHarness> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-store-'));
  return {
    folder,
    open: () => createDirStore({ path: join(folder, 'store') }),
    close: async () => rmSync(folder, { recursive: true, force: true }),
  };
}

interface Server {
  readonly url: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  close(): Promise<unknown>;
}

async function startFauxqs(): Promise<Server> {
  // The start function of fauxqs is not used because it listens on all interfaces.
  const app = buildApp({ logger: false });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  return { url, accessKeyId: 'key', secretAccessKey: 'secret', close: () => app.close() };
}

let bucketCount = 0;

async function openS3Harness(server: Server, canListParts: boolean): Promise<S3Harness> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-store-'));
  const bucket = `artifacts-${++bucketCount}`;
  const { url, accessKeyId, secretAccessKey } = server;
  const client = new S3Client({ endpoint: url, region: 'us-east-1', forcePathStyle: true, credentials: { accessKeyId, secretAccessKey } });
  await client.send(new CreateBucketCommand({ Bucket: bucket }));
  const stores: ArtifactStore[] = [];
  const defaults = {
    AWS_ENDPOINT_URL_S3: url,
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_REGION: 'us-east-1',
  };
  const openWith: S3Harness['openWith'] = (environmentOverrides, changes = {}) => {
    const environment: Readonly<Record<string, string>> = { ...defaults, ...environmentOverrides };
    const store = createS3Store({
      bucket,
      prefix: 'some/prefix/',
      environment: (name) => environment[name],
      partBytes: PART_BYTES,
      attemptsMax: 1,
      ...changes,
    });
    stores.push(store);
    return store;
  };
  return {
    folder,
    url,
    client,
    bucket,
    canListParts,
    openWith,
    open: () => openWith({}),
    async close() {
      for (const store of stores) store.close();
      client.destroy();
      await server.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

export const openFauxqsHarness = async (): Promise<S3Harness> => openS3Harness(await startFauxqs(), false);

let swift: Promise<SwiftServer> | null = null;

/** Opens a new bucket on the Swift instance shared by the test file, which takes seconds to start. `closeSwift` stops it. */
export async function openSwiftHarness(): Promise<S3Harness> {
  swift ??= startSwift();
  const { url, accessKeyId, secretAccessKey } = await swift;
  return openS3Harness({ url, accessKeyId, secretAccessKey, close: () => Promise.resolve() }, true);
}

export async function closeSwift(): Promise<void> {
  const server = await swift;
  swift = null;
  await server?.close();
}
