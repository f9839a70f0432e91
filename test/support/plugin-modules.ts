// Lets the parser ask plug-ins that are already loaded, without the compiler and its child process.

import type { DerivedFiles } from '../../node/api/user-code.ts';
import { pluginSupport } from '../../node/app/compile/describe-plugin.ts';
import { builderIn } from '../../node/app/plan/read-scenario.ts';
import { ok } from '../../node/base/errors.ts';
import { derivedFilesOf } from '../../node/scenario/derived-files.ts';
import { NO_FILES } from '../../node/scenario/endpoint-kind.ts';

const { describe } = await pluginSupport();

/** `modules` has the exports of each plug-in by its specifier. */
export const derivedFromModules = (modules: Readonly<Record<string, object>>, folder = '/'): DerivedFiles =>
  derivedFilesOf(NO_FILES, {
    ...builderIn(folder, null),
    compile: ({ specifier, input }) =>
      ok({ code: '', sourceMap: '', exports: [], description: describe({ ...modules[specifier] }, input) }),
  });
