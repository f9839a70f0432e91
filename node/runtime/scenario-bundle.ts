// Packs and unpacks the scenario bundle: one blob with everything that a node needs to run a scenario, so that `join`
// on another machine needs no files. It is encoded as DAG-CBOR, whose canonical form gives equal bytes for equal
// bundles, and addressed by SHA-256. Files keep their paths relative to the scenario. A path that escapes that folder
// is rejected both when packing and when unpacking, because bundles come from other machines.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, normalize, sep } from 'node:path';
import { decode, encode } from '@ipld/dag-cbor';
import { PRIVATE_FILE_PREFIX } from '../api/endpoint.ts';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { type CommandSettings, commandSettingsOf } from '../plan/run-settings.ts';

export interface Bundle extends CommandSettings {
  readonly scenarioFile: string;
  readonly scenarioText: string;
  readonly variables: Readonly<Record<string, string>>;
  /** Tags of the run (--tag). The final coordinator writes them to the summary. */
  readonly tags: Readonly<Record<string, string>>;
  readonly files: readonly BundleFile[];
  /** The folders of --with that nodes can fetch from their peers (shared-extras.ts). */
  readonly extras?: readonly ExtraArchive[];
}
export interface ExtraArchive {
  readonly name: string;
  readonly hash: string;
  readonly sizeBytes: number;
}
export interface BundleFile {
  /** Relative to the scenario's folder, with forward slashes. */
  readonly path: string;
  readonly bytes: Uint8Array;
  /** Whether the owner may execute it (scripts of exec endpoints). */
  readonly executable: boolean;
}

/** Every node stores the bundle and every joiner fetches it. The mesh limits a response to 64 MiB. */
export const BUNDLE_BYTES_MAX = 48 * 1024 * 1024;
export const BUNDLE_FILES_MAX = 1_000;

export const sha256Hex = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** Returns the normalized relative path with forward slashes, or undefined if it escapes the folder. */
function normalizeRelativePath(path: string): string | undefined {
  const normalized = normalize(path).split(sep).join('/');
  if (normalized === '' || normalized === '.' || isAbsolute(normalized) || normalized === '..' || normalized.startsWith('../'))
    return undefined;
  return normalized;
}

/** The inputs of packBundle. */
export interface PackInit extends Pick<Bundle, 'scenarioText' | 'variables' | 'tags'> {
  readonly scenarioPath: string;
  /** The files that the scenario references, as written. */
  readonly paths: readonly string[];
  /** Derived files, such as compiled scripts, by their paths. */
  readonly built?: ReadonlyMap<string, Uint8Array> | undefined;
  /** Folders below `extras/` that travel separately and are therefore not bundled. */
  readonly extras?: readonly string[];
}

export function packBundle({ scenarioPath, scenarioText, variables, tags, paths, built, extras = [] }: PackInit): Result<Bundle> {
  const folder = dirname(scenarioPath);
  const problems: Problem[] = [];
  const files = new Map<string, BundleFile>();
  let sizeBytes = Buffer.byteLength(scenarioText);
  for (const [path, bytes] of built ?? []) {
    sizeBytes += bytes.length;
    files.set(path, { path, bytes: new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), executable: false });
  }
  for (const path of paths) {
    const relativePath = normalizeRelativePath(path);
    if (relativePath === undefined) {
      const hint = 'Files are sent to the other nodes with the scenario: put the file next to the scenario or in a subfolder.';
      problems.push({ code: 'QUILT_BUNDLE_OUTSIDE', message: `${path} is outside the scenario's folder`, hint, file: scenarioPath });
      continue;
    }
    if (extras.some((name) => relativePath.startsWith(`extras/${name}/`))) continue;
    try {
      const stats = statSync(join(folder, relativePath));
      sizeBytes += stats.size;
      if (sizeBytes > BUNDLE_BYTES_MAX || files.size >= BUNDLE_FILES_MAX) break;
      files.set(relativePath, {
        path: relativePath,
        bytes: readBytes(join(folder, relativePath)),
        executable: (stats.mode & 0o100) !== 0,
      });
    } catch (error) {
      problems.push({ code: 'QUILT_BUNDLE_FILE', message: `cannot read ${path}: ${(error as Error).message}`, file: scenarioPath });
    }
  }
  if (sizeBytes > BUNDLE_BYTES_MAX || files.size >= BUNDLE_FILES_MAX) {
    const message = `the scenario and its files exceed ${BUNDLE_BYTES_MAX / 1024 / 1024} MiB or ${BUNDLE_FILES_MAX - 1} files`;
    problems.push({
      code: 'QUILT_BUNDLE_SIZE',
      message,
      hint: 'Every node downloads them: reduce their size or number.',
      file: scenarioPath,
    });
  }
  if (problems.length > 0) return fail(...problems);
  const sorted = [...files.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  return ok({ scenarioFile: basename(scenarioPath), scenarioText, variables, tags, files: sorted });
}

/** Reads a file as a plain Uint8Array, the type that decoding returns, without copying. */
export function readBytes(path: string): Uint8Array {
  const { buffer, byteOffset, byteLength } = readFileSync(path);
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** Makes slice() return a view. The decoder would otherwise make a second copy of every data file. */
class ZeroCopyBytes extends Uint8Array<ArrayBuffer> {
  override slice(start?: number, end?: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.buffer, this.byteOffset + (start ?? 0), (end ?? this.length) - (start ?? 0));
  }
}

export const encodeBundle = (bundle: Bundle): Uint8Array => encode(bundle);

const isStringRecord = (value: unknown): value is Record<string, string> =>
  typeof value === 'object' && value !== null && Object.values(value).every((each) => typeof each === 'string');

function isExtraArchive(value: Partial<ExtraArchive> | null): boolean {
  const { name, hash, sizeBytes } = value ?? {};
  if (typeof name !== 'string' || typeof hash !== 'string') return false;
  return /^[a-z0-9-]{1,40}$/.test(name) && /^[0-9a-f]{64}$/.test(hash) && Number.isSafeInteger(sizeBytes);
}

/** Decodes and validates a bundle. The caller has verified its hash, so any invalid content comes from the signer of the manifest. */
export function decodeBundle(bytes: Uint8Array): Result<Bundle> {
  const invalid = (reason: string) => fail({ code: 'QUILT_BUNDLE_BAD', message: `the scenario bundle is not usable: ${reason}` });
  let value: Partial<Bundle>;
  try {
    value = decode(new ZeroCopyBytes(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.byteLength)) as Partial<Bundle>;
  } catch (error) {
    return invalid((error as Error).message);
  }
  const { scenarioFile, scenarioText, variables, tags, files, extras } = value ?? {};
  if (typeof scenarioFile !== 'string' || basename(scenarioFile) !== scenarioFile || normalizeRelativePath(scenarioFile) === undefined) {
    return invalid('its scenario file name is invalid');
  }
  if (typeof scenarioText !== 'string' || !Array.isArray(files)) return invalid('a required field is missing');
  if (!isStringRecord(variables) || !isStringRecord(tags)) return invalid('a variable or tag is not a string');
  for (const file of files) {
    if (typeof file?.path !== 'string' || normalizeRelativePath(file.path) !== file.path || !(file.bytes instanceof Uint8Array)) {
      return invalid('one of its files has an invalid path or content');
    }
  }
  if (extras !== undefined && !(Array.isArray(extras) && extras.every(isExtraArchive))) return invalid('its list of extras is invalid');
  return ok({
    scenarioFile,
    scenarioText,
    variables,
    tags,
    ...commandSettingsOf(value),
    files,
    ...(extras && { extras }),
  });
}

export const unpackedFolderOf = (parentFolder: string, hash: string): string => join(parentFolder, hash.slice(0, 16));

/** Writes the bundle's files below `parentFolder` and returns their folder. Idempotent, even after an interrupted attempt. */
export function unpackBundle(bundle: Bundle, hash: string, parentFolder: string): string {
  const folder = unpackedFolderOf(parentFolder, hash);
  const scenarioPath = join(folder, bundle.scenarioFile);
  if (existsSync(scenarioPath)) return folder;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const file of bundle.files) {
    if (file.path === bundle.scenarioFile) continue;
    mkdirSync(dirname(join(folder, file.path)), { recursive: true });
    writeFileSync(join(folder, file.path), file.bytes, { mode: file.executable ? 0o700 : 0o600 });
  }
  // The scenario file marks the folder as complete, so it appears last and at once.
  const partPath = join(folder, `${PRIVATE_FILE_PREFIX}scenario`);
  writeFileSync(partPath, bundle.scenarioText, { mode: 0o600 });
  renameSync(partPath, scenarioPath);
  return folder;
}
