// Declares the settings that apply to a whole run. They travel as one object from the command to the nodes, the workers
// and the endpoint types (`GroupContext.settings`), so a new setting needs an entry here and the code that reads it.
// A setting that has its default is absent.

import * as z from 'zod';
import { isSecretName } from '../base/secrets.ts';
import { examplesSchema } from './examples-schema.ts';
import { percentageSchema } from './option-schemas.ts';

const withoutTrue = <Value>(value: Value | true): Value | undefined => (value === true ? undefined : value);

const backendHeaderNameSchema = z
  .string()
  .regex(/^[\w.-]{1,100}$/, 'must be the name of a header, such as X-Served-By')
  .refine((name) => !isSecretName(name), 'names a header that carries credentials, which must not appear in results');

/** The settings that are top-level keys of a scenario. */
export const scenarioSettingFields = {
  traceContext: z
    .strictObject({
      sampling: percentageSchema.describe('Percentage of the requests that ask the target to record their trace, such as `1%`.'),
    })
    .optional()
    .describe('Sends a W3C `traceparent` header with every HTTP request and WebSocket handshake of the built-in clients.'),
  backendHeader: z
    .union([z.boolean(), backendHeaderNameSchema])
    .transform((value) => withoutTrue<string | false>(value))
    .optional()
    .describe(
      'The response header that names the server behind a load balancer, for the results by backend. By default, the usual ' +
        'ones are recognized, such as `X-Served-By`. `false` turns these results off.',
    ),
  examples: z
    .union([z.boolean(), examplesSchema])
    .transform((value) => withoutTrue<z.output<typeof examplesSchema> | false>(value))
    .optional()
    .describe('What the example sessions of the report contain. By default they have no bodies or media, and `false` keeps none.'),
};

/** The settings that only a command sets. A flag sets one by storing its value under the setting's name. */
const commandSettingFields = {
  /** Set by `--strict-taint`, for whichever node decides the verdict. */
  isTaintStrict: z.literal(true).optional(),
  /** The scenario was generated from a URL. */
  isUrl: z.literal(true).optional(),
};

type SettingsOf<Fields extends z.ZodRawShape> = Readonly<z.output<z.ZodObject<Fields>>>;
export type ScenarioSettings = SettingsOf<typeof scenarioSettingFields>;
export type CommandSettings = SettingsOf<typeof commandSettingFields>;
export type RunSettings = ScenarioSettings & CommandSettings;

/** Builds settings from the value that `read` returns for each field. */
export function collectSettings<Fields extends Record<string, z.ZodType>>(
  fields: Fields,
  read: (name: keyof Fields & string, schema: z.ZodType) => unknown,
): SettingsOf<Fields> {
  const entries = Object.entries(fields).map(([name, schema]) => [name, read(name, schema)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Selects the valid settings from flags or from a bundle, which may come from another machine. */
export const commandSettingsOf = (source: CommandSettings): CommandSettings =>
  collectSettings(commandSettingFields, (name, schema) => schema.safeParse(source[name]).data);

export const runSettingsOf = (scenario: ScenarioSettings, command: CommandSettings = {}): RunSettings => ({
  ...collectSettings(scenarioSettingFields, (name) => scenario[name]),
  ...command,
});
