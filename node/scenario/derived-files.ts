// Implements `derive` and `compile` (api/user-code.ts) for the parser. On the operator's machine, it builds each file once
// and collects the results for the bundle. On any other machine, it reads them from the unpacked bundle.

import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import type { ValidationEnvironment } from '../api/endpoint.ts';
import { type CompiledModule, type DeriveContext, type DerivedFiles, derivedPath, type ModuleKind } from '../api/user-code.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { slugify } from '../base/slug.ts';

export interface CompileRequest {
  readonly specifier: string;
  readonly kind: ModuleKind;
  /** The name of the derived file with the code. */
  readonly name: string;
  readonly input?: unknown;
}

export interface CompileOutput extends Pick<CompiledModule, 'exports' | 'description'> {
  readonly code: string;
  readonly sourceMap: string;
}

/** The tools of the operator's machine. */
export interface Builder extends DeriveContext {
  readonly compile: (request: CompileRequest) => Result<CompileOutput>;
  /** Receives the built files, by their paths in the bundle. */
  readonly built: Map<string, Uint8Array>;
}

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** The code of a file in the scenario's folder keeps its place, so that paths relative to `import.meta.url` stay valid. */
function compiledName(specifier: string, kind: ModuleKind): string {
  const path = posix.normalize(specifier);
  const isInFolder = specifier.startsWith('./') && !/^(\.\.|extras)(\/|$)|\/$|^\.$/.test(path);
  return `${isInFolder ? path : `${slugify(specifier).slice(-60)}-${sha256(specifier).slice(0, 8)}`}.${kind}.mjs`;
}

const refusal = () =>
  fail({
    code: 'QUILT_CODE_REFUSED',
    message: 'checking this scenario would run its code, which only a user who may start runs can do',
    hint: "open the console with the operator's link",
  });

/** For a user who may not run code on this machine. Deriving a file runs a script, a plug-in or a program. */
export const NO_DERIVED_FILES: DerivedFiles = { derive: refusal, compile: refusal };

export function derivedFilesOf(files: Pick<ValidationEnvironment, 'read'>, builder?: Builder): DerivedFiles {
  const results = new Map<string, Result<Uint8Array>>();
  const derive = (name: string, build: (builder: Builder) => Result<Uint8Array>): Result<Uint8Array> => {
    const path = derivedPath(name);
    const result = results.getOrInsertComputed(path, () => (builder === undefined ? files.read(path) : build(builder)));
    if (result.ok) builder?.built.set(path, result.value);
    return result;
  };
  return {
    derive,
    compile(specifier, kind, input) {
      const name = compiledName(specifier, kind);
      const variant = input === undefined ? '' : `.${sha256(JSON.stringify(input)).slice(0, 16)}`;
      const json = derive(`${name}${variant}.json`, ({ compile, built }) => {
        const output = compile({ specifier, kind, name, input });
        if (!output.ok) return output;
        const { code, sourceMap, exports, description } = output.value;
        built.set(derivedPath(name), Buffer.from(code)).set(`${derivedPath(name)}.map`, Buffer.from(sourceMap));
        return ok(Buffer.from(JSON.stringify({ name, hash: sha256(code), exports, description } satisfies CompiledModule)));
      });
      return json.ok ? ok(JSON.parse(Buffer.from(json.value).toString())) : json;
    },
  };
}
