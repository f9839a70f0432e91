// Reads the file of a pod template. The launcher passes this function to the provider, whose bundle would otherwise need a
// YAML parser of its own.

import { readFileSync, statSync } from 'node:fs';
import { decodeText } from '../../../node/base/decode-text.ts';
import { parseYamlSource, SCENARIO_BYTES_MAX } from '../../../node/base/yaml/source-map.ts';
import { type Fields, fieldAt, isMapping } from './pod-template.ts';

/** Reads a pod template, a Pod or a PodTemplate from a YAML or JSON file. Throws an error that names the cause. */
export function readPodTemplate(path: string): Fields {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status?.isFile() !== true) throw new Error(`${path} is not a file`);
  if (status.size > SCENARIO_BYTES_MAX) throw new Error(`${path} is larger than 1 MiB`);
  const decoded = decodeText(readFileSync(path));
  const source = decoded.ok ? parseYamlSource(decoded.value, path) : decoded;
  const [problem] = source.ok ? source.value.problems : source.problems;
  if (!source.ok || problem !== undefined)
    throw new Error(
      `${path}${problem?.line === undefined ? '' : `:${problem.line}`}: ${problem?.message}${problem?.hint ? `; ${problem.hint}` : ''}`,
    );
  const document = source.value.value;
  const template = fieldAt(document, ['kind']) === 'PodTemplate' ? fieldAt(document, ['template']) : document;
  if (!isMapping(template)) throw new Error(`${path} does not contain a mapping`);
  const { apiVersion: _apiVersion, kind = 'Pod', status: _status, metadata, spec, ...unknown } = template;
  if (kind !== 'Pod') throw new Error(`${path} describes a ${kind}, not a pod`);
  const [unknownKey] = Object.keys(unknown);
  if (unknownKey !== undefined) throw new Error(`${unknownKey} in ${path} belongs under metadata or spec`);
  return { metadata: metadata ?? {}, spec: spec ?? {} };
}
