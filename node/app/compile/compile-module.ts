// Compiles a script or a plug-in in a child process (compiler-main.ts), which also loads the result. The top level of the
// user's code may loop, exit or open sockets, and must not do so in the process of a command or of the console.

import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { noteInput } from '../../adapters/whole-file.ts';
import { fail, type Result } from '../../base/errors.ts';
import { SURVIVES_HANGUP } from '../../base/programs/hangup.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import type { CompileOutput, CompileRequest } from '../../scenario/derived-files.ts';
import { COMPILER_COMMAND, entryPaths } from '../entry-paths.ts';

export interface CompilerInput extends CompileRequest {
  /** The scenario's folder. */
  readonly folder: string;
  /** An empty folder, in which the module is loaded as it will be on a node. */
  readonly workFolder: string;
}

export interface CompilerOutput {
  readonly result: Result<CompileOutput>;
  /** The absolute paths of the files that were read. */
  readonly inputs: readonly string[];
}

/** The file descriptor of the output, because the user's code may write to stdout. */
export const OUTPUT_FD = 3;
/** The compiler ends a module that takes too long to load. This limit applies if it cannot. */
const COMPILER_MS_MAX = 120_000;

function runCompiler(folder: string, request: CompileRequest): CompilerOutput {
  using workFolder = mkdtempDisposableSync(join(tmpdir(), 'quilt-compile-'));
  const input: CompilerInput = { ...request, folder, workFolder: workFolder.path };
  const [command = '', ...args] = killedWithParent([process.execPath, entryPaths().node, COMPILER_COMMAND]);
  const child = spawnSync(command, args, {
    ...SURVIVES_HANGUP,
    cwd: workFolder.path,
    // The options of a plug-in may hold secrets, which must not be on a command line.
    input: JSON.stringify(input),
    stdio: ['pipe', 'ignore', 'pipe', 'pipe'],
    timeout: COMPILER_MS_MAX,
    killSignal: 'SIGKILL',
    maxBuffer: 4 * BUNDLE_BYTES_MAX,
  });
  const output = child.output?.[OUTPUT_FD]?.toString() ?? '';
  if (output.endsWith('\n')) return JSON.parse(output);
  const ending = /heap out of memory/.test(String(child.stderr))
    ? 'it ran out of memory'
    : (child.error?.message ?? `its process ended with ${child.signal ?? `exit code ${child.status}`}`);
  const hint = 'the top level of a module runs on every machine; move the work into a function';
  return { result: fail({ code: 'QUILT_CODE_LOAD', message: `${request.specifier} could not be loaded: ${ending}`, hint }), inputs: [] };
}

const versionOf = (paths: readonly string[]): string => paths.map((path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0).join();

const CACHE_SIZE_MAX = 64;

/** Successful results. The console plans a scenario after every edit, and a capacity search reads it several times. */
const cache = new Map<string, { readonly output: CompilerOutput; readonly version: string }>();

/** The positions of problems are relative to the working directory. */
export function compileModule(folder: string, request: CompileRequest): Result<CompileOutput> {
  const key = JSON.stringify([resolve(folder), request]);
  const cached = cache.get(key);
  if (cached !== undefined && cached.version === versionOf(cached.output.inputs)) return cached.output.result;
  const output = runCompiler(resolve(folder), request);
  for (const path of output.inputs) noteInput(path);
  if (!output.result.ok)
    return fail(...output.result.problems.map((problem) => ({ ...problem, ...(problem.file && { file: join(folder, problem.file) }) })));
  if (cache.size >= CACHE_SIZE_MAX) cache.clear();
  cache.set(key, { output, version: versionOf(output.inputs) });
  return output.result;
}
