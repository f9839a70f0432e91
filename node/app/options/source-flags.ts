// The metric source flags. They are separate from app/report/sources.ts, so that a plain `doctor` does not load it.

import { Option } from 'commander';
import { repeated } from '../finish.ts';

export interface SourceFlags {
  readonly source?: readonly string[];
  readonly sources?: string;
}

export const sourceOptions = (): Option[] => [
  new Option(
    '--source <name=from>',
    'external metric source: prometheus=URL, atop=LOG, sensu=URL or newrelic=ACCOUNT; repeatable',
  ).argParser(repeated),
  new Option('--sources <file>', 'YAML file with metric sources and custom queries'),
];
