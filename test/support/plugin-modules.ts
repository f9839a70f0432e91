// Lets the parser ask plug-ins that are already loaded, without the compiler and its child process.

import type { DerivedFiles } from '../../node/api/user-code.ts';
import { pluginSupport } from '../../node/app/compile/describe-plugin.ts';
import { ok } from '../../node/base/errors.ts';
import { derivedFilesOf } from '../../node/scenario/derived-files.ts';
import { NO_FILES } from '../../node/scenario/endpoint-kind.ts';

const { describe } = await pluginSupport();

/** `modules` has the exports of each plug-in by its specifier. */
export const derivedFromModules = (modules: Readonly<Record<string, object>>, folder = '/'): DerivedFiles =>
  derivedFilesOf(NO_FILES, {
    folder,
    pathOf: String,
    built: new Map(),
    compile: ({ specifier, input }) =>
      ok({ code: '', sourceMap: '', exports: [], description: describe({ ...modules[specifier] }, input) }),
  });
