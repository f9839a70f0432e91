// Writes advice in the syntax of the user's file: a scenario, a script of ours, or a k6 script.

import type { StreamPolicies } from '../../../stats/delivery-account.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Declaration } from '../facts.ts';
import type { LossLimit } from './allowances.ts';
import type { MeasuredGroup } from './measures.ts';

function tagText([tag, value]: readonly [string, string]): string {
  if (!/[,{}]|^['"\s]|\s$/.test(value)) return `${tag}:${value}`;
  return value.includes('"') ? `${tag}:'${value}'` : `${tag}:"${value}"`;
}

export function selectorText(metric: string, tags: Tags): string {
  const inner = Object.entries(tags).map(tagText).join(',');
  return inner === '' ? metric : `${metric}{${inner}}`;
}

const expressionText = ({ aggregation, operator, limit }: LossLimit): string =>
  `${aggregation}${operator}${aggregation === 'count' ? limit : `${Math.round(limit * 100)}%`}`;

function yamlLine(under: string, selector: string, expression: string): Declaration {
  const key = /: | #/.test(selector) ? JSON.stringify(selector) : selector;
  return { under, line: `${key}: ${expression}` };
}

const scriptThreshold = (selector: string, expression: string): Declaration => ({
  under: 'options.thresholds',
  line: `${JSON.stringify(selector)}: ["${expression}"],`,
});

export function muteLine({ group, type }: MeasuredGroup['declared']): Declaration {
  if (type === 'script') return { under: `each call of group ${group}`, line: 'call.mute();' };
  if (type === 'webrtc') return { under: `groups.${group}.behavior.publish`, line: 'audio: false' };
  return { under: `groups.${group}.behavior`, line: 'do: [{ mute: 1h }]' };
}

export class AdviceWriter {
  /** The file that the user ran. A scenario can have groups of scripts, whose thresholds then belong in the scenario. */
  readonly format: 'scenario' | 'script' | 'k6';
  readonly #group: MeasuredGroup['declared'];

  constructor(group: MeasuredGroup['declared'], isScript: boolean) {
    this.format = !isScript ? 'scenario' : group.type === 'k6' ? 'k6' : 'script';
    this.#group = group;
  }

  threshold(limit: LossLimit): Declaration {
    const { metric, tags, aggregation, operator } = limit;
    // k6 has no percentages, and its tag `group` means something else.
    const { group: _, ...k6Tags } = tags;
    if (this.format === 'k6') return scriptThreshold(selectorText(metric, k6Tags), `${aggregation}${operator}${limit.limit}`);
    const [selector, expression] = [selectorText(metric, tags), expressionText(limit)];
    return this.format === 'script' ? scriptThreshold(selector, expression) : yamlLine('thresholds', selector, expression);
  }

  defaultThreshold(name: string, tags: Tags, expression: string): Declaration {
    const selector = selectorText(name, tags);
    if (this.format === 'scenario') return yamlLine('defaultThresholds', selector, expression);
    return { under: 'options.defaultThresholds', line: `${JSON.stringify(selector)}: "${expression}",` };
  }

  streams(added: StreamPolicies): Declaration {
    const streams = { ...this.#group.streams, ...added };
    if (this.format === 'script') return { under: 'options', line: `streams: ${JSON.stringify(streams)},` };
    const entries = Object.entries(streams).map(([stream, policy]) => `${stream}: ${policy}`);
    return { under: `groups.${this.#group.group}`, line: `streams: { ${entries.join(', ')} }` };
  }

  /** `value` is YAML for the type `http`, and JavaScript otherwise. */
  requestOption(request: string, key: string, value: string): Declaration {
    const { group, type } = this.#group;
    const owner = `the request "${request}"${this.format === 'scenario' ? ` of group ${group}` : ''}`;
    if (type === 'http') return { under: owner, line: `${key}: ${value}` };
    return { under: `the ${type === 'k6' ? 'params' : 'options'} of ${owner}`, line: `${key}: ${value},` };
  }

  expectedStatuses(request: string, statuses: readonly number[]): Declaration {
    const list = statuses.join(', ');
    if (this.#group.type === 'k6') return this.requestOption(request, 'responseCallback', `http.expectedStatuses(${list})`);
    return this.requestOption(request, 'expect', `[${list}]`);
  }
}
