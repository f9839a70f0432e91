// Lists the software that packages contain in compiled or bundled form, where no bundler can see it. The sources are
// each package's build files and the strings in its binary. test/smoke/notices.test.ts fails when a new version of a
// native package needs this list to be checked again.

import { type Component, npmPurl, readText, standardText } from './component.ts';

type Details = Partial<Component> & { readonly license: string };

function fromGitHub(repository: string, details: Details): Component {
  const versionSuffix = details.version === undefined ? '' : `@${details.version}`;
  return {
    name: repository.replace(/.*\//, ''),
    purl: `pkg:github/${repository.toLowerCase()}${versionSuffix}`,
    sourceUrl: `https://github.com/${repository}`,
    texts: details.texts ?? [standardText(details.license)],
    ...details,
  };
}

const nodeAddonApi = fromGitHub('nodejs/node-addon-api', { license: 'MIT', copyright: 'Copyright (c) 2017 Node.js API collaborators' });
const emscripten = fromGitHub('emscripten-core/emscripten', { license: 'MIT', copyright: 'Copyright the Emscripten authors' });

const OPUS_HOLDERS = [
  'Xiph.Org, Skype Limited, Octasic, Jean-Marc Valin, Timothy B. Terriberry, CSIRO, Gregory Maxwell, Mark Borgerding',
  'Erik de Castro Lopo, Mozilla and Amazon',
].join(', ');

const USRSCTP_HOLDERS = [
  'Randall Stewart, Michael Tuexen, Cisco Systems, Inc., The Regents of the University of California, The FreeBSD Foundation',
  'Robert N. M. Watson, Brad Penoff, Humaira Kamal, Irene Ruengeler and Felix Weinrank',
].join(', ');

const libopus = fromGitHub('xiph/opus', { license: 'BSD-3-Clause', copyright: `Copyright ${OPUS_HOLDERS}` });

/** Playwright lists the packages in its bundle at the top of the file that holds their licenses. */
function inlinedByPlaywright(folder: string): Component[] {
  const text = readText(folder, 'lib/utilsBundle.js.LICENSE');
  const rows = [...text.matchAll(/^- (\S+)@(\d\S*)/gm)];
  return rows.map(([, name = '', version = '']) => ({ name, version, purl: npmPurl(name, version), texts: [text] }));
}

/** By the name of the enclosing package. Each function takes that package's folder. */
export const EMBEDDED: Readonly<Record<string, (folder: string) => Component[]>> = {
  '@bufbuild/protobuf': () => [
    fromGitHub('protocolbuffers/protobuf', { license: 'BSD-3-Clause', copyright: 'Copyright 2008 Google Inc.' }),
  ],
  'classic-level': (folder) => [
    fromGitHub('google/leveldb', {
      version: '1.20',
      license: 'BSD-3-Clause',
      texts: [readText(folder, 'deps/leveldb/leveldb-1.20/LICENSE')],
    }),
    fromGitHub('google/snappy', { version: '1.1.4', license: 'BSD-3-Clause', texts: [readText(folder, 'deps/snappy/snappy/COPYING')] }),
    fromGitHub('mafintosh/napi-macros', { license: 'MIT', texts: [readText(folder, '../napi-macros/LICENSE')] }),
  ],
  esbuild: () => [fromGitHub('golang/go', { version: 'go1.26.5', license: 'BSD-3-Clause', copyright: 'Copyright 2009 The Go Authors' })],
  highs: (folder) => [fromGitHub('ERGO-Code/HiGHS', { license: 'MIT', texts: [readText(folder, 'LICENSE')] }), emscripten],
  koffi: () => [nodeAddonApi],
  'libopus-wasm': () => [libopus, emscripten],
  'node-datachannel': () => [
    fromGitHub('paullouisageneau/libdatachannel', { version: 'v0.25.1', license: 'MPL-2.0' }),
    fromGitHub('paullouisageneau/libjuice', { license: 'MPL-2.0' }),
    fromGitHub('cisco/libsrtp', { version: 'v2.8.0', license: 'BSD-3-Clause', copyright: 'Copyright (c) 2001-2017 Cisco Systems, Inc.' }),
    fromGitHub('sctplab/usrsctp', { license: 'BSD-3-Clause', copyright: `Copyright (c) ${USRSCTP_HOLDERS}` }),
    fromGitHub('SergiusTheBest/plog', { license: 'MIT', copyright: 'Copyright (c) 2022 Sergey Podobry' }),
    // This is the version in the addon for Linux with glibc on x64.
    fromGitHub('openssl/openssl', { version: '3.5.10', license: 'Apache-2.0', cpe: 'cpe:2.3:a:openssl:openssl:3.5.10:*:*:*:*:*:*:*' }),
    nodeAddonApi,
  ],
  'playwright-core': inlinedByPlaywright,
};
