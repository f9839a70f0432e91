// What all files of a test run share, made when the run starts and removed after it. The program and the console's page
// are built once and only when somebody wants them: a worker asks by a file (shared-build.ts), and learns the place from
// the environment. The build belongs to the run and not to who asked first, whose process may end before it.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { linkBasePrograms } from './program-gate.ts';
import { BUILD_FOLDER_VARIABLE, placesIn } from './shared-build.ts';

const script = fileURLToPath(new URL('../../tools/build.ts', import.meta.url));
const LOOK_MS = 50;

/** Builds when it is asked to; the answer ends that. */
function buildOnDemand(folder: string): () => void {
  const { wanted, dist, said } = placesIn(folder);
  let stop = (): void => {};
  const looking = setInterval(() => {
    if (!existsSync(wanted)) return;
    clearInterval(looking);
    const child = spawn(process.execPath, [script, '--out', dist], { stdio: ['ignore', 'pipe', 'pipe'] });
    stop = () => child.kill();
    let [stdout, stderr] = ['', ''];
    child.stdout.on('data', (bytes) => (stdout += bytes));
    child.stderr.on('data', (bytes) => (stderr += bytes));
    child.once('close', (status) => {
      if (!existsSync(folder)) return;
      writeFileSync(`${said}.part`, JSON.stringify({ status, stdout, stderr }));
      renameSync(`${said}.part`, said);
    });
  }, LOOK_MS);
  return () => {
    clearInterval(looking);
    stop();
  };
}

export default function setup(): (() => void) | undefined {
  // Each project of the run comes here; they share one.
  if (process.env[BUILD_FOLDER_VARIABLE] !== undefined) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-build-'));
  process.env[BUILD_FOLDER_VARIABLE] = folder;
  // Nothing that is tested may ask the metadata service of the machine that tests it, or use its owner's login at Google.
  Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://127.0.0.1:1',
    GCE_METADATA_HOST: '127.0.0.1:1',
    GOOGLE_APPLICATION_CREDENTIALS: '',
    CLOUDSDK_CONFIG: folder,
  });
  // Compiling the program is a fifth of what a process of a short run costs.
  process.env.NODE_COMPILE_CACHE = join(folder, 'compiled');
  // One does what two do, and a process less for each node is a sixth of what a short run costs. Who tests several says so.
  process.env.QUILT_WORKERS ??= '1';
  // Launches are recorded there; whoever tests has launches of his own.
  process.env.XDG_STATE_HOME = join(folder, 'state');
  linkBasePrograms(folder);
  const stopBuilding = buildOnDemand(folder);
  return () => {
    stopBuilding();
    delete process.env[BUILD_FOLDER_VARIABLE];
    rmSync(folder, { recursive: true, force: true });
  };
}
