// A fake OpenStack over HTTP on loopback: Keystone v3 (or Rackspace identity v2.0), Nova, Neutron and Glance for one
// project, each with its own response format. Tokens expire, lists have pages of two rows, any call can be made to fail
// before or after it takes effect, and the launcher can be cut off permanently after the k-th call. The project state
// is in openstack-project.ts, and test/compliance/cloud-openstack-real.test.ts documents where a real OpenStack
// differs.

import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  type FakeFloating,
  FakeProject,
  type FakeServer,
  FLAVORS,
  IMAGES,
  type Json,
  neutronError,
  novaError,
  OpenStackError,
  PROJECT_ID,
  ZONES,
} from './openstack-project.ts';

export type OpenStackVariant = 'v3' | 'classic' | 'flex';
const TOKEN_MS = 3_600_000;
const PAGE_ROWS = 2;
const BODY_BYTES_MAX = 1_048_576;
const USER_ID = 'fedcba9876543210fedcba9876543210';

export interface OpenStackFault {
  /** The call to match, e.g. `POST /compute/v2.1/servers`, or a substring of it. */
  readonly call: string;
  times: number;
  /** 'drop' closes the connection. */
  readonly response: OpenStackError | 'drop';
  /** With 'after', the call takes effect, but the response is lost or wrong. */
  readonly when?: 'before' | 'after';
}

export class FakeOpenStack {
  readonly kind: OpenStackVariant;
  readonly project: FakeProject;
  readonly faults: OpenStackFault[] = [];
  /** All calls in order of arrival, including rejected ones. */
  readonly log: string[] = [];
  readonly callHooks = new Map<number, () => void>();
  readonly bodies: Json[] = [];
  callsLeft = Number.POSITIVE_INFINITY;
  url = '';
  readonly listener: RequestListener = (request, response) => void serve(this, request, response);
  logins = 0;
  close: () => Promise<void> = async () => {};
  readonly #tokens = new Map<string, number>();

  constructor(kind: OpenStackVariant) {
    this.kind = kind;
    this.project = new FakeProject(kind === 'classic');
  }

  get regionName(): string {
    return this.kind === 'v3' ? 'RegionOne' : this.kind === 'classic' ? 'ORD' : 'SJC3';
  }

  /** Invalidates all tokens issued so far. */
  expireTokens(): void {
    this.#tokens.clear();
  }

  issueToken(): { token: string; expires: string } {
    this.logins += 1;
    const token = `token-${this.logins}`;
    this.#tokens.set(token, this.project.nowMs + TOKEN_MS);
    return { token, expires: new Date(this.project.nowMs + TOKEN_MS).toISOString() };
  }

  loginV3(body: Json, response: ServerResponse): Json {
    const { identity, scope } = body.auth as { identity: Json; scope?: Json };
    const isFlex = this.kind === 'flex';
    const domain = isFlex ? { name: 'rackspace_cloud_domain' } : { id: 'default' };
    const user = { name: 'runner', domain, password: 'secret' };
    const credentialIndex = [
      { methods: ['password'], password: { user } },
      { methods: ['application_credential'], application_credential: { id: 'cred1', secret: 'credsecret' } },
    ].findIndex((each) => JSON.stringify(each) === JSON.stringify(identity));
    const expected = credentialIndex === 1 ? undefined : { project: { name: 'loadtest', domain } };
    if (credentialIndex < 0 || JSON.stringify(scope) !== JSON.stringify(expected)) throw unauthorized();
    const { token, expires } = this.issueToken();
    response.setHeader('x-subject-token', token);
    const endpointsOf = (path: string) =>
      [this.regionName, 'RegionTwo'].flatMap((region) =>
        ['public', 'internal', 'admin'].map((interfaceName) => ({
          region,
          region_id: region,
          interface: interfaceName,
          url: region === 'RegionTwo' || interfaceName === 'admin' ? 'http://127.0.0.1:9/' : `${this.url}${path}`,
        })),
      );
    const catalog = [
      { type: 'compute', name: 'nova', endpoints: endpointsOf('/compute/v2.1') },
      { type: 'network', name: 'neutron', endpoints: endpointsOf('/network') },
      { type: 'image', name: 'glance', endpoints: endpointsOf('/image/') },
    ];
    return { token: { expires_at: expires, user: { id: USER_ID }, project: { id: PROJECT_ID }, catalog } };
  }

  loginClassic(body: Json): Json {
    const auth = (body.auth as Json)['RAX-KSKEY:apiKeyCredentials'];
    if (JSON.stringify(auth) !== JSON.stringify({ username: 'runner', apiKey: 'secret' })) throw unauthorized();
    const { token, expires } = this.issueToken();
    const serviceCatalog = [
      { type: 'compute', name: 'cloudServers', endpoints: [{ publicURL: 'http://127.0.0.1:9/v1.0/123456', tenantId: '123456' }] },
      { type: 'compute', name: 'cloudServersOpenStack', endpoints: [{ region: 'ORD', publicURL: `${this.url}/compute/v2/123456` }] },
      { type: 'image', name: 'cloudImages', endpoints: [{ region: 'ORD', publicURL: `${this.url}/image/v2` }] },
    ];
    return { access: { token: { id: token, expires, tenant: { id: '123456' } }, user: { id: '7' }, serviceCatalog } };
  }

  handle(request: IncomingMessage, url: URL, body: Json, response: ServerResponse): Json | null {
    const call = `${request.method} ${url.pathname}`;
    if (call === 'POST /v3/auth/tokens' && this.kind !== 'classic') return this.loginV3(body, response);
    if (call === 'POST /v2.0/tokens' && this.kind === 'classic') return this.loginClassic(body);
    const token = String(request.headers['x-auth-token']);
    if ((this.#tokens.get(token) ?? 0) <= this.project.nowMs) throw unauthorized();
    if (url.pathname.startsWith(`/v3/users/${USER_ID}/`))
      return this.users(`${request.method} ${url.pathname.split('/').slice(4).join('/')}`, body);
    const [, service, path] = /^\/(compute\/v2\.1|compute\/v2\/123456|network\/v2\.0|image\/v2)(\/.*)$/.exec(url.pathname) ?? [];
    const route = `${request.method} ${path}`;
    if (service === 'image/v2') return this.images(route, url.searchParams);
    if (service === 'network/v2.0' && this.kind !== 'classic')
      return this.network(route, url.searchParams, body, request.headers['if-match']);
    if (service === (this.kind === 'classic' ? 'compute/v2/123456' : 'compute/v2.1')) return this.compute(route, url, body);
    throw new OpenStackError(404, 'no such service');
  }

  users(route: string, body: Json): Json | null {
    const { project } = this;
    const id = route.split('/')[1] ?? '';
    switch (id === '' ? route : route.replace(id, 'ID')) {
      case 'GET application_credentials':
        return { application_credentials: [...project.credentials.values()] };
      case 'POST application_credentials':
        return { application_credential: project.addCredential(body.application_credential as Json) };
      case 'DELETE application_credentials/ID':
        project.deleteCredential(id);
        return null;
      case 'DELETE access_rules/ID':
        project.deleteRule(id);
        return null;
      default:
        throw new OpenStackError(404, { error: { code: 404, message: route, title: 'Not Found' } });
    }
  }

  images(route: string, query: URLSearchParams): Json {
    const id = /^GET \/images\/(.+)$/.exec(route)?.[1];
    if (id !== undefined) {
      const image = IMAGES.find((each) => each.id === id);
      if (image === undefined) throw new OpenStackError(404, '<html><head><title>404 Not Found</title></head></html>');
      return image;
    }
    if (route !== 'GET /images') throw new OpenStackError(404, '<html></html>');
    if (this.kind === 'classic' && query.has('sort')) throw new OpenStackError(400, 'only sort_key and sort_dir are documented');
    const name = query.get('name');
    const { rows, next } = page(
      IMAGES.filter((image) => name === null || image.name === name),
      query,
    );
    return { images: rows, ...(next === null ? {} : { next: `/v2/images?marker=${next}` }) };
  }

  compute(route: string, url: URL, body: Json): Json | null {
    const { project } = this;
    const id = /\/servers\/([^/]+)(\/metadata|\/action)?$/.exec(route)?.[1] ?? '';
    const query = url.searchParams;
    switch (id !== '' && id !== 'detail' ? route.replace(id, 'ID') : route) {
      case 'POST /servers': {
        this.bodies.push(body);
        return { server: { id: project.addServer(body.server as Json).id, adminPass: 'x', links: [] } };
      }
      case 'GET /servers/detail': {
        const expected = JSON.parse(this.project.isClassic ? '{}' : (query.get('metadata') ?? '{}')) as Json;
        // Later pages belong to the same listing.
        if (!query.has('marker')) for (const server of project.listedServers()) server.listCount += 1;
        const all = project
          .listedServers()
          .filter(
            ({ metadata, listCount }) =>
              listCount > project.listingDelay && Object.entries(expected).every(([key, value]) => metadata[key] === value),
          );
        return pageWithLinks(
          'servers',
          all.map((server) => this.serverJson(server)),
          query,
        );
      }
      case 'DELETE /servers/ID':
        project.deleteServer(id);
        return null;
      case 'GET /flavors/detail':
        return pageWithLinks('flavors', FLAVORS, query);
      case 'GET /os-availability-zone':
        if (project.isClassic) throw novaError(404, 'itemNotFound', 'Not found');
        return { availabilityZoneInfo: ZONES.map((zoneName) => ({ zoneName, zoneState: { available: true }, hosts: null })) };
      case 'GET /limits': {
        const { instances, cores, ram } = project.usage();
        const maximums = {
          maxTotalInstances: project.quota.instances,
          maxTotalCores: project.quota.cores,
          maxTotalRAMSize: project.quota.ram,
        };
        return { limits: { rate: [], absolute: { totalInstancesUsed: instances, totalCoresUsed: cores, totalRAMUsed: ram, ...maximums } } };
      }
      case 'POST /servers/ID/action':
        if (!('os-getConsoleOutput' in body)) throw novaError(400, 'badRequest', 'There is no such action');
        return { output: `the console of ${project.serverOf(id).id}\n` };
      case 'GET /servers/ID/metadata':
        return { metadata: project.serverOf(id).metadata };
      case 'POST /servers/ID/metadata':
        return { metadata: Object.assign(project.serverOf(id).metadata, body.metadata) };
      case 'GET /servers/ID': {
        const server = project.serverOf(id);
        const fault = { code: 500, message: server.fault, created: '' };
        const json = this.serverJson(server);
        return { server: json.status === 'ERROR' ? { ...json, fault } : json };
      }
      default:
        throw novaError(404, 'itemNotFound', `${route} is not here`);
    }
  }

  /** The server as lists show it, without the fault of a server that never had a host, which the real Nova stores elsewhere. */
  serverJson(server: FakeServer): Json {
    const { project } = this;
    const { status, task } = project.stateOf(server);
    const floating = [...project.floating.values()].find(({ portId }) => portId === `port-${server.id}`);
    const fixed = { addr: server.address, version: 4, 'OS-EXT-IPS:type': 'fixed' };
    const classic = { public: [{ addr: server.address, version: 4 }], private: [{ addr: '10.180.0.9', version: 4 }] };
    const inner = {
      inner: [fixed, ...(floating === undefined ? [] : [{ addr: floating.address, version: 4, 'OS-EXT-IPS:type': 'floating' }])],
    };
    return {
      id: server.id,
      name: server.name,
      status,
      metadata: server.metadata,
      flavor: { id: server.flavor, links: [] },
      created: new Date(server.createdMs).toISOString(),
      accessIPv4: '',
      'OS-EXT-STS:task_state': task,
      addresses: status !== 'ACTIVE' ? {} : this.project.isClassic ? classic : inner,
      ...(this.project.isClassic ? {} : { 'OS-EXT-AZ:availability_zone': status === 'BUILD' ? '' : server.zone }),
    };
  }

  network(route: string, query: URLSearchParams, body: Json, condition?: string): Json | null {
    const { project } = this;
    const id = /\/(?:security-groups|floatingips)\/([^/]+)$/.exec(route)?.[1] ?? '';
    const floatingJson = ({ id: floatingId, description, address, portId, revision }: FakeFloating) => ({
      id: floatingId,
      description,
      floating_ip_address: address,
      port_id: portId,
      revision_number: revision,
    });
    switch (id === '' ? route : route.replace(id, 'ID')) {
      case 'GET /networks':
        return pageWithLinks('networks', project.networks, query);
      case 'GET /security-groups': {
        const name = query.get('name');
        return pageWithLinks(
          'security_groups',
          [...project.groups.values()]
            .filter((group) => name === null || group.name === name)
            .map(({ rules, ...group }) => ({ ...group, security_group_rules: rules })),
          query,
        );
      }
      case 'POST /security-groups':
        return { security_group: project.addGroup(body.security_group as Json) };
      case 'DELETE /security-groups/ID':
        project.deleteGroup(id);
        return null;
      case 'POST /security-group-rules':
        return { security_group_rule: project.addRule(body.security_group_rule as Json) };
      case 'GET /ports':
        return pageWithLinks('ports', query.has('network_id') ? project.routerPorts : project.portsOf(query.get('device_id') ?? ''), query);
      case 'GET /floatingips':
        return pageWithLinks('floatingips', [...project.floating.values()].map(floatingJson), query);
      case 'POST /floatingips':
        return { floatingip: floatingJson(project.addFloating(body.floatingip as Json)) };
      case 'PUT /floatingips/ID':
        if (condition !== undefined && condition !== `revision_number=${project.floating.get(id)?.revision}`)
          throw neutronError(412, 'RevisionNumberConstraintFailed', 'Constrained to another revision');
        return { floatingip: floatingJson(project.moveFloating(id, (body.floatingip as { port_id: string }).port_id)) };
      case 'DELETE /floatingips/ID':
        project.deleteFloating(id);
        return null;
      case `GET /quotas/${PROJECT_ID}/details.json`:
        return { quota: { floatingip: { limit: project.quota.floatingip, used: project.floating.size, reserved: 0 } } };
      default:
        throw neutronError(404, 'HTTPNotFound', 'The resource could not be found.');
    }
  }
}

const unauthorized = (): OpenStackError =>
  new OpenStackError(401, { error: { code: 401, message: 'The request you have made requires authentication.', title: 'Unauthorized' } });

/** Returns two rows at a time regardless of the requested limit, to catch a client that reads only one page. */
function page<T>(all: readonly T[], query: URLSearchParams): { rows: T[]; next: string | null } {
  const marker = query.get('marker');
  const idOf = (row: T | undefined): string => (row as { id?: string } | undefined)?.id ?? '';
  const start = marker === null ? 0 : all.findIndex((row) => idOf(row) === marker) + 1;
  if (marker !== null && start === 0) throw novaError(400, 'badRequest', `marker [${marker}] not found`);
  const rows = all.slice(start, start + PAGE_ROWS);
  return { rows, next: start + PAGE_ROWS < all.length ? idOf(rows.at(-1)) : null };
}

function pageWithLinks<T>(key: string, all: readonly T[], query: URLSearchParams): Json {
  const { rows, next } = page(all, query);
  return {
    [key]: rows,
    ...(next === null ? {} : { [`${key}_links`]: [{ rel: 'next', href: `http://elsewhere.invalid/?marker=${next}` }] }),
  };
}

async function bodyOf(request: IncomingMessage): Promise<Json> {
  let text = '';
  request.setEncoding('utf8');
  for await (const chunk of request) {
    text += chunk as string;
    if (text.length > BODY_BYTES_MAX) throw new OpenStackError(413, 'too large');
  }
  return text === '' ? {} : (JSON.parse(text) as Json);
}

/** Delays the call so that concurrent calls overlap. */
async function trackBurst(burst: FakeProject['burst'], response: ServerResponse): Promise<void> {
  burst.now += 1;
  burst.most = Math.max(burst.most, burst.now);
  response.once('close', () => {
    burst.now -= 1;
    if (burst.now === 0) Object.assign(burst, { most: 0, made: 0 });
  });
  await new Promise((resolve) => setTimeout(resolve, 10));
}

async function serve(fake: FakeOpenStack, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '/', fake.url);
  const call = `${request.method} ${url.pathname}`;
  const drop = (): void => void request.socket.destroy();
  try {
    const body = await bodyOf(request);
    if (fake.callsLeft === 0) return drop();
    fake.callsLeft -= 1;
    fake.log.push(call);
    fake.callHooks.get(fake.log.length)?.();
    if (call.endsWith('/servers') && request.method === 'POST') await trackBurst(fake.project.burst, response);
    const fault = fake.faults.find((each) => each.times > 0 && call.includes(each.call));
    if (fault !== undefined) fault.times -= 1;
    if (fault?.when === 'after') fake.handle(request, url, body, response);
    if (fault?.response === 'drop') return drop();
    if (fault !== undefined) throw fault.response;
    const result = fake.handle(request, url, body, response);
    if (fake.callsLeft === 0) return drop();
    response
      .writeHead(result === null ? 204 : 200, { 'content-type': 'application/json' })
      .end(result === null ? '' : JSON.stringify(result));
  } catch (error) {
    if (fake.callsLeft === 0) return drop();
    const apiError =
      error instanceof OpenStackError ? error : new OpenStackError(500, { computeFault: { code: 500, message: (error as Error).stack } });
    if (apiError.retryAfter !== null) response.setHeader('retry-after', apiError.retryAfter);
    response.writeHead(apiError.status).end(typeof apiError.body === 'string' ? apiError.body : JSON.stringify(apiError.body));
  }
}

export async function startFakeOpenStack(kind: OpenStackVariant): Promise<FakeOpenStack> {
  const fake = new FakeOpenStack(kind);
  const server = createServer(fake.listener);
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  fake.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  fake.close = () =>
    new Promise((done) => {
      server.close(() => done());
      server.closeAllConnections();
    });
  return fake;
}
