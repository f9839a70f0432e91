// Downloads a runtime or an addon that a bundle needs and this computer lacks. The user's npm makes the request, so that
// its registry, login, proxy and certificates apply. Only an archive with the recorded hash is unpacked into the cache.

import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { childEnvironment, environmentVariable } from '../../node/adapters/environment.ts';
import { fail, ok, type Result } from '../../node/base/errors.ts';
import { untrustedCertificateHint } from '../../node/base/proxy-settings.ts';
import { unpackInto } from '../../node/runtime/extras/tar-archive.ts';
import { cacheFolder } from './cache-folder.ts';

/** The fields are those of package-lock.json. */
export interface PinnedPackage {
  readonly name: string;
  readonly version: string;
  readonly integrity: string;
}

const CODE = 'QUILT_BUNDLE_PACKAGE';
const DOWNLOAD_MS_MAX = 900_000;
const REASON_LENGTH_MAX = 300;

async function download(spec: string, folder: string): Promise<void> {
  const args = ['pack', spec, `--pack-destination=${folder}`, '--ignore-scripts', '--loglevel=error', '--no-update-notifier'];
  const { npmVariables } = await import('../../node/adapters/proxies/npm-variables.ts');
  await promisify(execFile)('npm', args, { env: childEnvironment(npmVariables(environmentVariable, folder)), timeout: DOWNLOAD_MS_MAX });
}

function reasonOf({ code, syscall, stderr, message }: NodeJS.ErrnoException & { stderr?: string }): string {
  if (code === 'ENOENT' && syscall === 'spawn npm') return 'npm is not installed';
  const text = (stderr?.trim() || message).replace(/npm (error|ERR!)/g, '');
  return text.replace(/\s+/g, ' ').trim().slice(0, REASON_LENGTH_MAX);
}

/** Returns the folder of the unpacked package. Fails with QUILT_BUNDLE_PACKAGE. */
export async function obtainPackage(
  { name, version, integrity }: PinnedPackage,
  onProgress: (sentence: string) => void,
): Promise<Result<string>> {
  const spec = `${name}@${version}`;
  const cache = cacheFolder('packages');
  if (cache === null)
    return fail({ code: CODE, message: `there is no cache folder for ${spec}`, hint: 'set XDG_CACHE_HOME to a writable folder of yours' });
  const baseName = `${name.replace('@', '').replace('/', '-')}-${version}`;
  const folder = join(cache, `${baseName}-${hash('sha256', integrity).slice(0, 16)}`);
  if (existsSync(folder)) return ok(folder);
  const scratch = mkdtempSync(join(cache, 'partial-'));
  try {
    const isSupplied = existsSync(join(cache, `${baseName}.tgz`));
    const archivePath = join(isSupplied ? cache : scratch, `${baseName}.tgz`);
    if (!isSupplied) {
      onProgress(`downloading ${spec} with npm; it is kept in ${cache}`);
      await download(spec, scratch);
    }
    if (`sha512-${hash('sha512', readFileSync(archivePath), 'base64')}` !== integrity) {
      const hint = isSupplied ? `delete ${archivePath}` : 'use a registry that serves it unchanged: see npm config get registry';
      return fail({ code: CODE, message: `the archive of ${spec} does not have the recorded hash`, hint });
    }
    await unpackInto(archivePath, scratch);
    renameSync(join(scratch, 'package'), folder);
    return ok(folder);
  } catch (error) {
    // A concurrent launch was faster.
    if (existsSync(folder)) return ok(folder);
    const reason = reasonOf(error as Error);
    const remedy = untrustedCertificateHint(reason) ?? 'check the registry and proxy settings of npm';
    const hint = `${remedy}, or run npm pack ${spec} elsewhere and copy the archive to ${cache}`;
    return fail({ code: CODE, message: `cannot obtain ${spec}: ${reason}`, hint });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
