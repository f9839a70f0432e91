// Chooses the findings with which a summary leads. A knee comes first, then the other incidents by the number of requests
// that they affected, and then what was wrong all along. Each finding joins what the users saw with the server metrics
// that fit it best.

import { sum } from '../../stats/numbers.ts';
import { formatCount } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import { type MeasuredInjection, measureInjections } from '../measure/impact/measure.ts';
import { type AffectedRequest, harmOf } from '../measure/signals/request-signals.ts';
import { loadedPointsOf } from '../measure/signals/signals.ts';
import type { SummaryFacts } from '../measure/summary-facts.ts';
import type { Finding, Incident, ServerChange } from '../schemas/incidents.ts';
import type { BackendSummary, Summary } from '../schemas/summary-types.ts';
import { incidentsOf } from './incidents.ts';
import { spikesOf } from './onsets.ts';
import { isLog, isOutage } from './server-changes.ts';
import { restartsDuring } from './server-levels.ts';
import { type ServerState, serverStatesOf } from './server-states.ts';
import { backendText, incidentText, recoveryText, restartText, sentenceOf, serverChangeText, serverStateText } from './texts.ts';

const FINDINGS_MAX = 3;
const MANY_REQUESTS = 4;
/** A request is named if it suffered at least this fraction of what the worst one did. The others may only be its victims. */
const NAMED_FRACTION_MIN = 0.25;

type ServerMetric = Pick<ServerChange, 'host' | 'service' | 'figure' | 'exhaustion'>;

export const resourceOf = ({ figure, service }: ServerMetric): string => `${figure.replace(/\/s$/, '')} ${service}`.trim();

/** Returns the first metric with all its hosts. On those hosts, it adds a restart, an exhausted resource or another service, and a log. */
function leadingMetrics<Metric extends ServerMetric>(ranked: readonly Metric[]): Metric[][] {
  const [first, ...others] = Map.groupBy(ranked, resourceOf).values();
  if (first === undefined) return [];
  const [leader] = first;
  const onSameHosts = others.filter((group) => group.every(({ host }) => first.some((each) => each.host === host)));
  const firstWhere = (test: (metric: Metric) => boolean): Metric[] | undefined => onSameHosts.find(([metric]) => test(metric!));
  const restart = firstWhere(({ figure }) => figure === 'process_restarts/s');
  const exhausted = firstWhere(({ exhaustion }) => exhaustion !== undefined && exhaustion.resource !== leader?.exhaustion?.resource);
  const otherService = leader?.exhaustion
    ? undefined
    : firstWhere((metric) => metric.service !== leader?.service && !isLog(metric) && metric !== restart?.[0]);
  return [first, restart, exhausted ?? otherService, firstWhere(isLog)].filter((group) => group !== undefined);
}

/** A rare request is named too if each of its attempts suffered as much. */
function namedRequests({ requests }: Incident): AffectedRequest[] {
  const harmEachOf = (request: AffectedRequest): number => harmOf(request) / request.count;
  const [worst] = requests;
  if (worst === undefined) return [];
  return requests.filter(
    (request) => harmOf(request) >= NAMED_FRACTION_MIN * harmOf(worst) || harmEachOf(request) >= NAMED_FRACTION_MIN * harmEachOf(worst),
  );
}

const totalHarmOf = ({ requests, errors }: Incident): number =>
  requests.length > 0 ? sum(requests.map(harmOf)) : sum(errors.map(({ count }) => count));

/** A knee comes first, because it answers the question of a ramp. */
export const worstFirst = (incidents: readonly Incident[]): Incident[] =>
  incidents.toSorted((left, right) => Number('knee' in right) - Number('knee' in left) || totalHarmOf(right) - totalHarmOf(left));

interface Evidence {
  readonly texts: readonly string[];
  readonly requests?: readonly string[];
  readonly backends?: readonly BackendSummary[];
  readonly metrics: readonly ServerMetric[];
}

function findingOf(kind: Finding['kind'], { texts, requests = [], backends = [], metrics }: Evidence): Finding {
  const hosts = [...backends.map(({ backend }) => backend), ...metrics.map(({ host }) => host)].filter((host) => host !== '');
  const text = sentenceOf(texts);
  return { kind, text, requests: [...new Set(requests)], hosts: [...new Set(hosts)], resources: [...new Set(metrics.map(resourceOf))] };
}

/** Backends are compared over the whole run, so they explain only an incident that has most of its failures or slow responses. */
function backendsBehind(incident: Incident, requests: readonly AffectedRequest[], all: readonly BackendSummary[]): BackendSummary[] {
  const ofGroup = all.filter(({ group }) => group === requests[0]?.group);
  const failed = incident.requests.reduce((sum, request) => sum + request.failed, 0);
  const failures = ofGroup.reduce((sum, backend) => sum + backend.failures, 0);
  const failing = failed >= failures / 2 ? ofGroup.filter(({ hasMostFailures }) => hasMostFailures) : [];
  const slow = ofGroup.filter((backend) => requests.some((request) => request.slow && backend.slow?.requests.includes(request.name)));
  return failing.length > 0 ? failing : slow;
}

const peersOf = ([first]: readonly BackendSummary[], all: readonly BackendSummary[]): BackendSummary[] =>
  all.filter(({ group }) => group === first?.group);

/** A backend whose responses were normal does not explain those of its peers, unless its outage left them its load. */
function withoutHealthyPeers({ servers }: Incident, backends: readonly BackendSummary[], all: readonly BackendSummary[]): ServerChange[] {
  const healthyPeers = peersOf(backends, all).filter((peer) => !backends.includes(peer));
  return servers.filter((change) => isOutage(change) || !healthyPeers.some(({ backend }) => backend === change.host));
}

/** A state that other hosts share does not explain why these backends differ. */
function statesOn(backends: readonly BackendSummary[], states: readonly ServerState[]): ServerState[][] {
  const { own = [], others = [] } = Object.groupBy(states, ({ host }) =>
    backends.some(({ backend }) => backend === host) ? 'own' : 'others',
  );
  const shared = new Set(others.map(resourceOf));
  return leadingMetrics(own.filter((state) => !shared.has(resourceOf(state))));
}

/** Incidents that agree in this are one finding. */
function signatureOf(incident: Incident): string {
  const { faults, damages, servers } = incident;
  const requests = namedRequests(incident);
  // Among many requests, chance decides which ones are hit.
  const symptoms = requests.map(({ group, name, causes }) => [group, requests.length > MANY_REQUESTS ? '' : name, causes[0]?.cause].join());
  const subject = requests.length > 0 ? [...new Set(symptoms)].sort() : damages[0]?.group;
  return JSON.stringify([faults, incident.knee, incident.pauses, subject, servers[0] && resourceOf(servers[0])]);
}

interface RunEvidence {
  readonly backends: readonly BackendSummary[];
  readonly states: readonly ServerState[];
  /** With their times from T0. */
  readonly restarts: readonly ServerChange[];
  readonly showsGroups: boolean;
}

function incidentFinding(incident: Incident, times: number, { backends: allBackends, states, showsGroups }: RunEvidence): Finding {
  const requests = namedRequests(incident);
  const backends = backendsBehind(incident, requests, allBackends);
  const changes = leadingMetrics(withoutHealthyPeers(incident, backends, allBackends));
  const lasting = changes.length > 0 ? [] : statesOn(backends, states);
  const texts = [
    incidentText(incident, requests, showsGroups),
    ...(backends.length === 0 ? [] : [backendText(backends, peersOf(backends, allBackends), showsGroups)]),
    ...changes.map(serverChangeText),
    ...lasting.map(serverStateText),
    ...recoveryText(incident),
    ...(times > 1 ? [`this happened ${formatCount(times)} times`] : []),
  ];
  const names = [...requests.map(({ name }) => name), incident.knee?.throughput?.request ?? []].flat();
  return findingOf(incident.knee ? 'knee' : 'incident', { texts, requests: names, backends, metrics: [...changes, ...lasting].flat() });
}

function backendFindings({ backends: all, states, restarts, showsGroups }: RunEvidence): Finding[] {
  const unusual = all.filter(({ hasMostFailures, slow }) => hasMostFailures || slow);
  return [...Map.groupBy(unusual, ({ group, hasMostFailures }) => `${hasMostFailures} ${group}`).values()].map((backends) => {
    const lasting = statesOn(backends, states);
    const restarted = restarts.filter(({ host }) => backends.some(({ backend }) => backend === host)).slice(0, 1);
    const texts = [
      backendText(backends, peersOf(backends, all), showsGroups),
      ...restarted.map(restartText),
      ...lasting.map(serverStateText),
    ];
    const { slow, hasMostFailures } = backends[0]!;
    const requests = slow && !hasMostFailures ? [slow.request] : [];
    return findingOf('backend', { texts, requests, backends, metrics: [...restarted, ...lasting.flat()] });
  });
}

/** Growth comes first, and otherwise what concerns the fewest hosts. */
const stateFindings = (states: readonly ServerState[]): Finding[] =>
  [...Map.groupBy(states, (state) => `${state.kind} ${resourceOf(state)}`).values()]
    .map((metrics) => findingOf(metrics[0]!.kind, { texts: [serverStateText(metrics)], metrics }))
    .sort((left, right) => Number(right.kind === 'growth') - Number(left.kind === 'growth') || left.hosts.length - right.hosts.length);

/** A host that a finding has named needs no further one, except for a leak or a resource at its limit that nothing has revealed. */
function isNews({ kind, hosts, resources, incident }: Finding, earlier: readonly Finding[]): boolean {
  if (incident !== undefined) return true;
  const onSameHosts = earlier.filter((other) => hosts.every((host) => other.hosts.includes(host)));
  const isNamed = onSameHosts.some((other) => resources.some((name) => other.resources.includes(name)));
  if (kind === 'saturation') return !isNamed;
  if (kind === 'growth') return !isNamed && !onSameHosts.some((other) => other.kind === 'growth');
  return hosts.length === 0 ? !isNamed : onSameHosts.length === 0;
}

export interface FindingsInput extends Pick<Summary, 'backends'> {
  readonly injections?: readonly MeasuredInjection[];
  /** The series of monitoring sources, which only a report has. */
  readonly sourceTracks?: HostTracks;
}

export function analyzeIncidents(
  aggregate: Aggregate,
  facts: SummaryFacts,
  input: FindingsInput,
): Pick<Summary, 'incidents' | 'findings' | 'ramps'> {
  const { t0SwarmMs: t0Ms, endSwarmMs, warmUpMs = 0 } = facts;
  if (t0Ms === null || endSwarmMs === null) return {};
  const measuredSpan = { fromMs: t0Ms + warmUpMs, toMs: endSwarmMs };
  const points = loadedPointsOf(aggregate, measuredSpan.fromMs, measuredSpan.toMs);
  if (points.length === 0) return {};
  const { backends = [], injections = measureInjections(aggregate, facts), sourceTracks } = input;
  const stepMs = aggregate.timeline.stepS * 1000;
  const serverTracks = [aggregate.hosts ?? [], sourceTracks ?? []].flat();
  const spikes = spikesOf(points);
  const { incidents, ramps } = incidentsOf({ aggregate, facts, backends, injections, serverTracks, t0Ms, stepMs, points, spikes });
  const states = serverStatesOf(serverTracks, points, stepMs);
  const evidence = { backends, states, restarts: restartsDuring(serverTracks, measuredSpan, t0Ms), showsGroups: aggregate.groups.size > 1 };
  const ofIncidents = [...Map.groupBy(worstFirst(incidents), signatureOf).values()].map((recurrences) => {
    const worst = recurrences[0]!;
    const beginsDuringAnother = ({ atMs }: Incident): boolean =>
      recurrences.some((other) => other.atMs < atMs && (other.untilMs === null || other.untilMs > atMs));
    const times = recurrences.filter((each) => !beginsDuringAnother(each)).length;
    return { ...incidentFinding(worst, times, evidence), incident: incidents.indexOf(worst) };
  });
  const findings: Finding[] = [];
  for (const candidate of [...ofIncidents, ...backendFindings(evidence), ...stateFindings(states)])
    if (findings.length < FINDINGS_MAX && isNews(candidate, findings)) findings.push(candidate);
  return { ...(incidents.length > 0 && { incidents }), ...(findings.length > 0 && { findings }), ...(ramps.length > 0 && { ramps }) };
}
