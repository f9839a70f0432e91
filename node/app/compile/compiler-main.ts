// The child process of compile-module.ts. It bundles a module, loads the result in an empty folder as a node would, and
// writes what the module exports and declares.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { environmentVariable } from '../../adapters/environment.ts';
import { derivedPath, importCompiled, type ModuleKind, type ProvidedModules, positionInStack } from '../../api/user-code.ts';
import { EXIT, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { BLOCKED_MS_MAX, MEMORY_VARIABLE, watchUserCode } from '../../runtime/worker/code-watchdog.ts';
import type { CompileOutput } from '../../scenario/derived-files.ts';
import { type BundledSource, bundleSource } from './bundle-source.ts';
import { type CompilerInput, type CompilerOutput, OUTPUT_FD } from './compile-module.ts';

interface KindSupport {
  readonly provided: ProvidedModules;
  /** Returns what the loaded module declares, as JSON. */
  readonly describe: (module: Record<string, unknown>, input: unknown) => unknown;
}

const SUPPORT: Readonly<Record<ModuleKind, () => Promise<KindSupport>>> = {
  async script() {
    const { endpointType } = await import('../../endpoints/script/index.ts');
    const { describeScript } = await import('../../endpoints/script/description.ts');
    const declared = (await import('../../endpoints/script/metrics.ts')).collectDeclarations();
    const provided = {
      'quilt-swarm/script': await import('../../endpoints/script/public.ts'),
      'quilt-swarm/mediasoup': await import('../../api/mediasoup.ts'),
    };
    return { provided, describe: (module) => describeScript(module, declared, endpointType.metrics) };
  },
  plugin: async () => (await import('./describe-plugin.ts')).pluginSupport(),
};

/** Rejects when the module throws in a timer or a callback. */
const uncaughtError = (): Promise<never> =>
  new Promise((_, reject) => {
    process.on('uncaughtException', reject).on('unhandledRejection', reject);
    process.on('beforeExit', () => reject(new Error('its top level awaits a promise that never settles')));
  });

const loadFailure = ({ specifier }: CompilerInput, reason: string, details: Partial<Problem>): Result<never> =>
  fail({ code: 'QUILT_CODE_LOAD', message: `${specifier} could not be loaded: ${reason}`, ...details });

async function load(input: CompilerInput, { code, sourceMap }: BundledSource, support: KindSupport): Promise<Result<CompileOutput>> {
  const { name, workFolder } = input;
  const path = join(workFolder, derivedPath(name));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, code);
  writeFileSync(`${path}.map`, sourceMap);
  try {
    const module = await Promise.race([importCompiled(workFolder, { name }, support.provided), uncaughtError()]);
    const description = JSON.parse(JSON.stringify(support.describe(module, input.input) ?? null));
    return ok({ code, sourceMap, exports: Object.keys(module), description });
  } catch (error) {
    const { stack = '', code: errorCode } = error instanceof Error ? (error as NodeJS.ErrnoException) : {};
    const reason = String(error).replaceAll(`${workFolder}/`, '').replace(/\n.*/s, '');
    const isMissingFile = /^(ENOENT|(ERR_)?MODULE_NOT_FOUND)$/.test(errorCode ?? '');
    return loadFailure(input, reason, {
      ...(isMissingFile && { hint: 'only imported files are sent to the nodes: import the file, with a constant path' }),
      ...positionInStack(stack),
    });
  }
}

function writeOutput(output: CompilerOutput): number {
  writeFileSync(OUTPUT_FD, `${JSON.stringify(output)}\n`);
  return EXIT.pass;
}

export async function run(): Promise<number> {
  const input: CompilerInput = JSON.parse(readFileSync(0, 'utf8'));
  const support = await SUPPORT[input.kind]();
  const bundled = await bundleSource(input.folder, input.specifier, support.provided);
  if (!bundled.ok) return writeOutput({ result: bundled, inputs: [] });
  watchUserCode({
    blockedMsMax: BLOCKED_MS_MAX,
    memoryMbText: environmentVariable(MEMORY_VARIABLE),
    onProblem: ({ message, position }) => writeOutput({ result: loadFailure(input, message, position ?? {}), inputs: [] }),
  });
  return writeOutput({ result: await load(input, bundled.value, support), inputs: bundled.value.inputs });
}
