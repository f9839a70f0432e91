// Global setup and teardown for a test run. The program and the console page are built once, on demand: a test worker
// finds the shared folder in the environment and requests the build by creating a file (shared-build.ts). The build
// runs here because the requesting process may exit before it finishes. If dist/ is current, as it is after `npm ci`, a
// copy of it replaces the build.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { removeCpuShares } from '../../tools/cpu-share.ts';
import { copyCurrentBuild } from '../../tools/current-build.ts';
import { linkBasePrograms } from './program-gate.ts';
import { BUILD_FOLDER_VARIABLE, buildPathsOf } from './shared-build.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const script = join(rootPath, 'tools', 'build.ts');
const POLL_MS = 50;

/** Starts the build when it is requested. Returns a function that cancels the polling and the build. */
function buildOnDemand(folder: string): () => void {
  const { requestFile, dist, resultFile } = buildPathsOf(folder);
  let stop = (): void => {};
  const finish = (status: number | null, stderr: string): void => {
    if (!existsSync(folder)) return;
    writeFileSync(`${resultFile}.part`, JSON.stringify({ status, stderr }));
    renameSync(`${resultFile}.part`, resultFile);
  };
  const poller = setInterval(() => {
    if (!existsSync(requestFile)) return;
    clearInterval(poller);
    if (copyCurrentBuild(rootPath, dist)) return finish(0, '');
    const child = spawn(process.execPath, [script, '--out', dist], { stdio: ['ignore', 'ignore', 'pipe'] });
    stop = () => child.kill();
    let stderr = '';
    child.stderr.on('data', (bytes) => (stderr += bytes));
    child.once('close', (status) => finish(status, stderr));
  }, POLL_MS);
  return () => {
    clearInterval(poller);
    stop();
  };
}

export default function setup(): (() => void) | undefined {
  // Each Vitest project calls this setup, and all share one folder.
  if (process.env[BUILD_FOLDER_VARIABLE] !== undefined) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-build-'));
  process.env[BUILD_FOLDER_VARIABLE] = folder;
  // Code under test must not contact the metadata service of the test machine or use its owner's Google credentials or cluster.
  Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://127.0.0.1:1',
    GCE_METADATA_HOST: '127.0.0.1:1',
    GOOGLE_APPLICATION_CREDENTIALS: '',
    CLOUDSDK_CONFIG: folder,
    KUBECONFIG: join(folder, 'no-kubeconfig'),
  });
  delete process.env.KUBERNETES_SERVICE_HOST;
  // Compilation is a fifth of the cost of a process in a short run. The stages of .ci/run share one cache.
  process.env.NODE_COMPILE_CACHE ??= join(folder, 'compiled');
  // Keeps test launches separate from the developer's own launch records.
  process.env.XDG_STATE_HOME = join(folder, 'state');
  linkBasePrograms(folder);
  const stopBuilding = buildOnDemand(folder);
  return () => {
    stopBuilding();
    removeCpuShares(folder);
    delete process.env[BUILD_FOLDER_VARIABLE];
    // A process that is exiting may still write its compile cache.
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
}
