// Opens the artifact store for an address (results/storage/artifacts/address.ts), and defines the artifact flags of all commands that
// run nodes. The S3 client is loaded only for an S3 address, because it costs a tenth of a second and tens of
// megabytes. Credentials come from the environment or the instance role, never from a flag.

import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { createDirStore } from '../../adapters/dir-store.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { openRoutes } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { parseStoreAddress } from '../../results/storage/artifacts/address.ts';
import type { ArtifactStore } from '../../results/storage/artifacts/store.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import type { ArtifactsOptions } from '../../runtime/node-artifacts.ts';
import { durationArgument } from './node-options.ts';

/** The artifact flags. None is a secret, so all may be passed to other machines. */
export interface ArtifactFlags {
  readonly artifacts?: string;
  readonly artifactsEvery: number;
  readonly artifactsEndpoint?: string;
  readonly artifactsRegion?: string;
}

const EVERY_MS_DEFAULT = 30_000;

/** Makes a folder's path absolute, because it is passed to other processes on this machine. */
function addressArgument(text: string): string {
  const parsed = parseStoreAddress(text);
  if (!parsed.ok) throw new InvalidArgumentError(parsed.problems.map(({ message, hint }) => `${message}; ${hint}`).join(' '));
  return parsed.value.kind === 'dir' ? `dir:${resolve(parsed.value.path)}` : text;
}

function endpointArgument(text: string): string {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) throw new InvalidArgumentError('Expected an http or https URL.');
  if (url.username !== '' || url.password !== '')
    throw new InvalidArgumentError('Remove the credentials from the URL and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.');
  return text;
}

export const artifactsOption = (): Option =>
  new Option('--artifacts <address>', 'upload logs, metrics and captures from every node during the run to dir:PATH or s3://BUCKET/PREFIX')
    .argParser(addressArgument)
    .env('QUILT_ARTIFACTS');

export const artifactOptions = (): readonly Option[] => [
  artifactsOption(),
  new Option('--artifacts-every <duration>', 'upload interval for open files; newer data is lost if the node dies')
    .argParser(durationArgument)
    .default(EVERY_MS_DEFAULT, '30s')
    .env('QUILT_ARTIFACTS_EVERY'),
  ...s3Options(),
];

/** These use the same environment variables as the AWS tools. */
export const s3Options = (): readonly Option[] => [
  new Option('--artifacts-endpoint <url>', 'URL of an S3-compatible service other than AWS')
    .argParser(endpointArgument)
    .env('AWS_ENDPOINT_URL_S3'),
  new Option('--artifacts-region <region>', 'region of the S3 bucket').env('AWS_REGION'),
];

/** Fills in the endpoint and region from this computer's environment and AWS profile, which other machines lack. */
export async function resolveArtifactFlags(flags: ArtifactFlags): Promise<ArtifactFlags> {
  if (flags.artifacts?.startsWith('s3:') !== true) return flags;
  const { resolveLocalRegion } = await import('../../adapters/s3-store.ts');
  return {
    ...flags,
    artifactsEndpoint: flags.artifactsEndpoint ?? environmentVariable('AWS_ENDPOINT_URL'),
    artifactsRegion: flags.artifactsRegion ?? (await resolveLocalRegion(environmentVariable)),
  };
}

/** Returns the same settings as arguments for another node. */
export function artifactArgs(flags: ArtifactFlags): string[] {
  const { artifacts, artifactsEvery, artifactsEndpoint: endpoint, artifactsRegion: region } = flags;
  if (artifacts === undefined) return [];
  const s3 = [
    ...(endpoint === undefined ? [] : ['--artifacts-endpoint', endpoint]),
    ...(region === undefined ? [] : ['--artifacts-region', region]),
  ];
  return ['--artifacts', artifacts, '--artifacts-every', `${artifactsEvery}ms`, ...(artifacts.startsWith('s3:') ? s3 : [])];
}

/** Creates the folder here, because the store uses Node's recursive mkdir, which hangs below /proc. */
function openDirStore(path: string): Result<ArtifactStore> {
  try {
    makeFolder(path);
    return ok(createDirStore({ path }));
  } catch (error) {
    const message = `cannot create the artifact store ${path}: ${(error as Error).message}`;
    return fail({ code: 'QUILT_STORE_DENIED', message, hint: 'give this user write access, or use another folder' });
  }
}

/** Returns undefined if no store is configured. Makes no request to the store. */
export async function openConfiguredStore(flags: ArtifactFlags): Promise<Result<ArtifactsOptions | undefined>> {
  const { artifacts: address, artifactsEvery, artifactsEndpoint, artifactsRegion } = flags;
  if (address === undefined) return ok(undefined);
  const overrides: Readonly<Record<string, string | undefined>> = { AWS_ENDPOINT_URL_S3: artifactsEndpoint, AWS_REGION: artifactsRegion };
  const environment = (name: string): string | undefined => overrides[name] ?? environmentVariable(name);
  const opened = await openArtifactStore(address, environment);
  if (!opened.ok) return opened;
  const random = (): number => randomBytes(4).readUInt32LE() / 2 ** 32;
  return ok({ store: opened.value, everyMs: artifactsEvery, random });
}

/** Tests the store by using it, and returns any problems. */
export const storeProblems = async (options: ArtifactsOptions | undefined): Promise<readonly Problem[]> =>
  options === undefined ? [] : options.store.check(new AbortController().signal);

/** Opens and tests the store, so that a command that starts a run fails early. */
export async function openVerifiedStore(flags: ArtifactFlags): Promise<Result<ArtifactsOptions | undefined>> {
  const opened = await openConfiguredStore(flags);
  if (!opened.ok) return opened;
  const problems = await storeProblems(opened.value);
  return problems.length > 0 ? fail(...problems) : opened;
}

/** `address` is `dir:PATH` or `s3://BUCKET/PREFIX`. The upload rate is limited where the files are read (collector.ts). */
async function openArtifactStore(address: string, environment: (name: string) => string | undefined): Promise<Result<ArtifactStore>> {
  const parsed = parseStoreAddress(address);
  if (!parsed.ok) return parsed;
  if (parsed.value.kind === 'dir') return openDirStore(resolve(parsed.value.path));
  const { bucket, prefix } = parsed.value;
  const { createS3Store } = await import('../../adapters/s3-store.ts');
  return ok(createS3Store({ bucket, prefix, environment, routes: await openRoutes(environment, err) }));
}
