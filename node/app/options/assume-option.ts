// The flag --assume, which sets the keys of `assume` for one group or for all of them.

import { InvalidArgumentError, Option } from 'commander';
import { fail, ok, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import { type Assumptions, assumptionsSchema } from '../../plan/assumptions.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';

interface AssumeArgument {
  readonly group: string | undefined;
  readonly values: Assumptions;
}

export interface AssumeFlags {
  readonly assume?: readonly AssumeArgument[] | undefined;
}

const NAMES = Object.keys(assumptionsSchema.shape);

function assumeArgument(text: string, earlier: readonly AssumeArgument[] = []): AssumeArgument[] {
  const [, group, name = '', value] = /^(?:([^=]+)\.)?([^.=]+)=(.*)$/.exec(text) ?? [];
  if (!NAMES.includes(name)) throw new InvalidArgumentError(`Expected [GROUP.]NAME=VALUE, where NAME is one of ${NAMES.join(', ')}.`);
  const parsed = assumptionsSchema.safeParse({ [name]: value });
  if (!parsed.success) throw new InvalidArgumentError(`For ${name}: ${parsed.error.issues[0]?.message}.`);
  return [...earlier, { group, values: parsed.data }];
}

export const assumeOption = (): Option =>
  new Option(
    '--assume <[GROUP.]NAME=VALUE>',
    'size or rate per endpoint for planning, such as bitrate=3Mbit or users.response=40kB; repeatable',
  ).argParser(assumeArgument);

/** Parses the values of --assume from a recorded command line. Fails with QUILT_ASSUME. */
export function parseAssumeFlags(texts: readonly string[]): Result<AssumeFlags> {
  try {
    return ok({ assume: texts.flatMap((text) => assumeArgument(text)) });
  } catch (error) {
    return fail({ code: 'QUILT_ASSUME', message: `--assume: ${(error as Error).message}` });
  }
}

/** A flag overrides the scenario, and one for a group overrides one for all. Fails with QUILT_ASSUME. */
export function withAssumptions<T extends { readonly scenario: ValidScenario }>(read: T, { assume = [] }: AssumeFlags): Result<T> {
  if (assume.length === 0) return ok(read);
  const names = read.scenario.groups.map(({ name }) => name);
  const unknown = assume.find(({ group }) => group !== undefined && !names.includes(group))?.group;
  if (unknown !== undefined)
    return fail({ code: 'QUILT_ASSUME', message: `--assume: the scenario has no group '${unknown}'`, hint: suggestion(unknown, names) });
  const valuesFor = (name: string | undefined): Assumptions[] => assume.filter(({ group }) => group === name).map(({ values }) => values);
  const groups = read.scenario.groups.map((group) => ({
    ...group,
    assume: Object.assign({}, group.assume, ...valuesFor(undefined), ...valuesFor(group.name)),
  }));
  return ok({ ...read, scenario: { ...read.scenario, groups } });
}
