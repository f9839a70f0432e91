// Names the requests and operations of a script, and keeps what belongs to each name: its series and its recent latency.
// A script can invent any number of names, so their number is limited.

import { GENERATOR_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { SCRIPT_METRIC } from '../../stats/metrics/journey-metrics.ts';
import { retagged } from '../../stats/metrics/tagged-series.ts';
import { UNSORTED_TAGS } from '../../stats/overflow.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';
import type { ScriptGroup } from './group.ts';
import { tagsKey } from './metrics.ts';

/** A name has about eight series, and a worker has 2000. Derived names get fewer, so that they cannot displace given ones. */
const NAMES_MAX = { given: 150, derived: 50 } as const;
const NAME_LENGTH_MAX = 120;
const OTHER_NAME = '(other)';

/** A number, or a token of at least eight characters with a digit, such as a UUID or a hash. */
const IDENTIFIER = /(?<=\/)(?:\d+|(?=[\w%=@:-]*\d)[\w%=@:-]{8,})(?=\/|\.\w+$|$)/g;

/** Returns a name such as `GET /users/:id` for a request that has none. */
export function derivedName(method: string, path: string): string {
  const queryAt = path.indexOf('?');
  return `${method} ${(queryAt < 0 ? path : path.slice(0, queryAt)).replace(IDENTIFIER, ':id')}`;
}

const withTags = (recorder: Recorder, tagsOf: (tags: Tags | undefined) => Tags): Recorder =>
  retagged(recorder, (tags, metric) => (GENERATOR_METRICS.includes(metric) ? tags : tagsOf(tags)));

/** Thresholds on the dropped tags become unknown, and do not pass for lack of these samples. */
const unsorted = ({ name: _name, ...tags }: Tags = {}): Tags => ({ ...tags, ...UNSORTED_TAGS });

export class Routes<Route> {
  readonly #group: ScriptGroup;
  readonly #create: (recorder: Recorder, name: string, method: string) => Route;
  readonly #routes = new Map<string, Route>();
  readonly #counts = { given: 0, derived: 0 };

  constructor(group: ScriptGroup, create: (recorder: Recorder, name: string, method: string) => Route) {
    this.#group = group;
    this.#create = create;
  }

  get(name: string, origin: keyof typeof NAMES_MAX, method: string, tags: Tags | undefined): Route {
    const { recorder, options } = this.#group.context;
    const key = `${method} ${name}${tagsKey(tags, options.requestTags, 'the option requestTags')}`;
    const known = this.#routes.get(key);
    if (known !== undefined) return known;
    if (this.#counts[origin] >= NAMES_MAX[origin]) {
      recorder.counter(SCRIPT_METRIC.namesDropped).add(1);
      return this.#routes.get(method) ?? this.#add(method, withTags(recorder, unsorted), OTHER_NAME, method);
    }
    this.#counts[origin]++;
    const own = { ...tags };
    const tagged = withTags(recorder, (others) => ({ ...own, ...others }));
    return this.#add(key, tagged, String(name).slice(0, NAME_LENGTH_MAX), method);
  }

  #add(key: string, recorder: Recorder, name: string, method: string): Route {
    const route = this.#create(recorder, name, method);
    this.#routes.set(key, route);
    return route;
  }
}
