// Bundles a script or a plug-in with its imports into one ES module, with esbuild. The result must run on another machine
// without node_modules, so everything that cannot travel is reported at the position of its import.

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { extname, join, resolve } from 'node:path';
import type * as Esbuild from 'esbuild';
import { PROVIDED_MODULES_KEY, type ProvidedModules } from '../../api/user-code.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';

export interface BundledSource {
  readonly code: string;
  readonly sourceMap: string;
  readonly inputs: readonly string[];
}

/** CommonJS packages expect these three names. */
const BANNER = `import { createRequire as quiltCreateRequire } from 'node:module';
const require = quiltCreateRequire(import.meta.url), quiltDirname = import.meta.dirname, quiltFilename = import.meta.filename;`;

const TEXT_EXTENSIONS = ['.txt', '.csv', '.html', '.xml', '.proto', '.graphql', '.gql', '.pem'];
const BINARY_EXTENSIONS = ['.bin', '.wasm'];
const LOADERS: Readonly<Record<string, Esbuild.Loader>> = Object.fromEntries([
  ...TEXT_EXTENSIONS.map((extension) => [extension, 'text']),
  ...BINARY_EXTENSIONS.map((extension) => [extension, 'binary']),
]);

/** Replaces the imports of `quilt-swarm` with the running program's modules, so that its version decides. */
const providedModules = (provided: ProvidedModules): Esbuild.Plugin => ({
  name: 'provided-modules',
  setup({ onResolve, onLoad }) {
    const available = Object.keys(provided).join(' or ');
    onResolve({ filter: /^quilt-swarm(\/|$)/ }, ({ path }) =>
      path in provided
        ? { path, namespace: 'quilt-provided' }
        : { errors: [{ text: `${path} cannot be imported here`, detail: `import from ${available}` }] },
    );
    onLoad({ filter: /./, namespace: 'quilt-provided' }, ({ path }) => {
      const names = Object.keys(provided[path as keyof ProvidedModules] ?? {}).join(', ');
      return { contents: `export const { ${names} } = globalThis[Symbol.for('${PROVIDED_MODULES_KEY}')]['${path}'];` };
    });
  },
});

interface PackageJson {
  readonly name?: string;
  readonly napi?: unknown;
  readonly binary?: unknown;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

const packageFolderOf = (path: string): string | undefined => /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0];

function packageJsonOf(folder: string | undefined): PackageJson {
  return folder === undefined ? {} : (orNull(() => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))) ?? {});
}

/** Most packages compute the path of their addon at run time, so only their build setup shows that they have one. */
function hasAddon(folder: string): boolean {
  const { napi, binary, dependencies = {} } = packageJsonOf(folder);
  const usesLoader = Object.keys(dependencies).some((name) => /^(bindings|node-gyp-build.*|prebuild-install|.*node-pre-gyp)$/.test(name));
  return usesLoader || napi !== undefined || binary !== undefined || existsSync(join(folder, 'binding.gyp'));
}

/** Rejects native modules. One that its importer lists as optional throws when it is loaded, as if it were not installed. */
const nativeModules: Esbuild.Plugin = {
  name: 'native-modules',
  setup(build) {
    build.onResolve({ filter: /^[^./]|\.node$/ }, async ({ path, importer, kind, resolveDir, pluginData }) => {
      if (pluginData === nativeModules) return undefined;
      const resolved = await build.resolve(path, { importer, kind, resolveDir, pluginData: nativeModules });
      if (resolved.errors.length > 0 || resolved.external) return undefined;
      const folder = packageFolderOf(resolved.path);
      const importerFolder = packageFolderOf(importer);
      if (!resolved.path.endsWith('.node') && (folder === undefined || folder === importerFolder || !hasAddon(folder))) return undefined;
      const name = (folder !== importerFolder && packageJsonOf(folder).name) || path;
      const text = `${name} is a native module, which cannot be sent to other machines`;
      const { optionalDependencies = {}, peerDependenciesMeta = {} } = packageJsonOf(importerFolder);
      if (name in optionalDependencies || peerDependenciesMeta[name]?.optional) return { path: text, namespace: 'quilt-native' };
      return { errors: [{ text, detail: 'use a package in JavaScript or WebAssembly, or run the program with type: exec' }] };
    });
    build.onLoad({ filter: /./, namespace: 'quilt-native' }, ({ path }) => ({
      contents: `throw Object.assign(new Error(${JSON.stringify(path)}), { code: 'MODULE_NOT_FOUND' }); module.exports = {};`,
    }));
  },
};

/** esbuild reads only UTF-8, whereas the user's own files may be in UTF-16 and have an uppercase extension. */
const textEncodings: Esbuild.Plugin = {
  name: 'text-encodings',
  setup({ onLoad }) {
    const extensions = [...TEXT_EXTENSIONS.map((extension) => extension.slice(1)), 'json', '[cm]?[jt]s'];
    onLoad({ filter: new RegExp(`\\.(${extensions.join('|')})$`, 'i'), namespace: 'file' }, ({ path, with: attributes }) => {
      if (packageFolderOf(path) !== undefined || attributes.type === 'bytes') return undefined;
      const decoded = decodeText(readFileSync(path));
      if (!decoded.ok)
        return {
          errors: decoded.problems.map(({ message, hint, line }) => ({ text: message, detail: hint, location: { file: path, line } })),
        };
      const extension = extname(path).toLowerCase();
      const loader = LOADERS[extension] ?? (extension.replace(/^\.[cm]?/, '') as 'js' | 'ts' | 'json');
      return { contents: decoded.value, loader: attributes.type === 'text' ? 'text' : loader };
    });
  },
};

function missingImportHint(specifier: string): string {
  if (/^k6(\/|$)/.test(specifier)) return 'this is a k6 script: use type: k6';
  return /^[./]/.test(specifier) ? 'check the path' : `install it with npm install ${/^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0]}`;
}

function problemOf({ text, detail, location }: Esbuild.Message): Problem {
  const missing = /^Could not resolve "(.*)"$/.exec(text)?.[1];
  const hint = missing === undefined ? detail : missingImportHint(missing);
  const message = missing === undefined ? text.replaceAll('quilt-provided:', '') : `cannot find ${missing}`;
  // esbuild counts columns in bytes, from 0.
  const column = location === null ? 0 : Buffer.from(location.lineText).toString('utf8', 0, location.column).length + 1;
  return {
    code: missing === undefined ? 'QUILT_CODE_COMPILE' : 'QUILT_CODE_IMPORT',
    message,
    ...(typeof hint === 'string' && { hint }),
    ...(location !== null && { file: location.file, line: location.line, column }),
  };
}

/** esbuild has a binary for each platform, which is an optional dependency. */
function loadEsbuild(folder: string): typeof Esbuild | null {
  for (const base of [import.meta.url, join(folder, 'package.json')]) {
    try {
      const require = createRequire(base);
      createRequire(require.resolve('esbuild')).resolve(`@esbuild/${process.platform}-${process.arch}/bin/esbuild`);
      return require('esbuild');
    } catch {
      // The user's project may have it.
    }
  }
  return null;
}

/** The files of the problems and of the source map are relative to `folder`. */
export async function bundleSource(folder: string, specifier: string, provided: ProvidedModules): Promise<Result<BundledSource>> {
  const esbuild = loadEsbuild(folder);
  if (esbuild === null) {
    const hint = "install quilt-swarm with npm, including its optional dependencies, or run npm install esbuild in the scenario's folder";
    return fail({ code: 'QUILT_CODE_COMPILER', message: `compiling ${specifier} needs esbuild, which is not installed`, hint });
  }
  const absWorkingDir = realpathSync(folder);
  try {
    const { outputFiles, metafile } = await esbuild.build({
      absWorkingDir,
      entryPoints: [specifier],
      outfile: 'module.mjs',
      write: false,
      bundle: true,
      metafile: true,
      platform: 'node',
      format: 'esm',
      target: 'node26',
      sourcemap: 'external',
      sourcesContent: false,
      banner: { js: BANNER },
      define: { __dirname: 'quiltDirname', __filename: 'quiltFilename' },
      loader: LOADERS,
      plugins: [providedModules(provided), nativeModules, textEncodings],
      logLevel: 'silent',
    });
    const textOf = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))?.text ?? '';
    const inputs = Object.keys(metafile.inputs).filter((path) => !/^quilt-\w+:/.test(path));
    return ok({ code: textOf('.mjs'), sourceMap: textOf('.map'), inputs: inputs.map((path) => resolve(absWorkingDir, path)) });
  } catch (error) {
    const { errors, message } = error as Partial<Esbuild.BuildFailure>;
    return errors?.length ? fail(...errors.map(problemOf)) : fail({ code: 'QUILT_CODE_COMPILER', message: `esbuild failed: ${message}` });
  } finally {
    await esbuild.stop();
  }
}
