// Builds a mediasoup worker from the unchanged sources in its npm package, with packaged libraries in place of those that
// its own build downloads. It needs g++, micromamba, and Debian's libssl-dev and libsrtp2-dev.
//
//   node tools/lab/mediasoup/build.ts FOLDER && export PATH=$PATH:FOLDER/bin

import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

const VERSION = '3.32.2';
const UNIT_FILES_MAX = 40;

const folder = resolve(process.argv[2] ?? 'mediasoup-lab');
const worker = `${folder}/node_modules/mediasoup/worker`;
const run = (program: string, ...args: string[]): unknown => execFileSync(program, args, { cwd: folder, stdio: 'inherit' });

/** Groups the sources into a few translation units, in which no two files define the same static name. */
function unitsOf(files: readonly string[]): string[][] {
  const units: { files: string[]; names: Set<string> }[] = [];
  for (const file of files) {
    const definitions = readFileSync(file, 'utf8').matchAll(
      /^\t{0,3}(?:alignas\S* |inline |thread_local )*(?:static|constexpr) [^=({;[]*?(\w+)\s*[=({;[]/gm,
    );
    const names = [...definitions].map(([, name]) => String(name));
    const unit = units.find((each) => each.files.length < UNIT_FILES_MAX && !names.some((name) => each.names.has(name)));
    if (unit === undefined) units.push({ files: [file], names: new Set(names) });
    else Object.assign(unit, { files: [...unit.files, file], names: new Set([...unit.names, ...names]) });
  }
  return units.map((unit) => unit.files);
}

function compile(files: readonly string[], index: number): string {
  const name = `build/unit-${index}`;
  const flags = ['-std=c++20', '-O0', '-w', '-DMS_LITTLE_ENDIAN', '-DMS_EXECUTABLE', '-Ibuild', '-Ienv/include', `-I${worker}/include`];
  writeFileSync(`${folder}/${name}.cpp`, files.map((file) => `#undef MS_CLASS\n#include "${file}"\n`).join(''));
  if (!existsSync(`${folder}/${name}.o`)) run('g++', ...flags, `-I${import.meta.dirname}`, '-c', `${name}.cpp`, '-o', `${name}.o`);
  return `${name}.o`;
}

for (const name of ['build', 'bin']) mkdirSync(`${folder}/${name}`, { recursive: true });
if (!existsSync(worker)) run('npm', 'install', '--prefix', '.', '--ignore-scripts', `mediasoup@${VERSION}`);
if (!existsSync(`${folder}/env`))
  run(
    'micromamba',
    'create',
    '-qy',
    '-p',
    `${folder}/env`,
    '--override-channels',
    '-c',
    'conda-forge',
    'flatbuffers=24.3.25',
    'libuv',
    'unordered_dense',
  );
const style = ['--cpp', '--cpp-field-case-style', 'lower', '--reflect-names', '--scoped-enums', '--filename-suffix', ''];
run('env/bin/flatc', ...style, '-o', 'build/FBS', ...globSync(`${worker}/fbs/*.fbs`));
const sources = new Set(readFileSync(`${worker}/meson.build`, 'utf8').match(/(?<=')src\/\S+\.cpp/g));
const objects = unitsOf([...sources].map((file) => `${worker}/${file}`)).map(compile);
const libraries = ['env/lib/libuv.so', 'env/lib/libflatbuffers.a', `-Wl,-rpath,${folder}/env/lib`, '-lsrtp2', '-lssl', '-lcrypto'];
run('g++', ...objects, ...libraries, '-o', `${worker}/mediasoup-worker`);
rmSync(`${folder}/bin/mediasoup-worker`, { force: true });
symlinkSync(`${worker}/mediasoup-worker`, `${folder}/bin/mediasoup-worker`);
