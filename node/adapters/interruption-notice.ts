// Polls the instance metadata service for spot interruption notices; no other module uses these two endpoints. On AWS
// (IMDSv2), `spot/instance-action` appears two minutes before the action; on GCE, `instance/preempted` becomes TRUE
// thirty seconds before. An unresponsive service counts as no notice, and failure detection handles the instance if it
// dies. Sources: EC2 user guide, "Spot Instance interruption notices"; Compute Engine, "Handle VM preemption".

export const NOTICE_PROVIDERS = ['aws', 'gce'] as const;
export type NoticeProvider = (typeof NOTICE_PROVIDERS)[number];

export interface InterruptionNotice {
  readonly reason: string;
  /** Minimum time until the interruption, according to the provider. */
  readonly remainingMs: number;
}

export interface NoticeWatchInit {
  readonly provider: NoticeProvider;
  readonly environment: (name: string) => string | undefined;
  readonly wallNowMs: () => number;
  /** Calls `callback` once after about `ms`. Returns a function that cancels the timer. */
  readonly after: (ms: number, callback: () => void) => () => void;
  /** Called at most once. */
  readonly onNotice: (notice: InterruptionNotice) => void;
}

const POLL_MS = 2_000;
const REQUEST_TIMEOUT_MS = 1_500;
const GCE_NOTICE_MS = 30_000;
const AWS_NOTICE_MS = 120_000;
const TOKEN_TTL_S = 21_600;

const fetchMetadata = (url: string, init: RequestInit): Promise<Response> =>
  fetch(url, { ...init, redirect: 'error', signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });

type NoticePoller = () => Promise<InterruptionNotice | null>;

/** AWS_EC2_METADATA_SERVICE_ENDPOINT is the override that the AWS tools honor. */
function awsPoller({ environment, wallNowMs }: NoticeWatchInit): NoticePoller {
  const origin = environment('AWS_EC2_METADATA_SERVICE_ENDPOINT') ?? 'http://169.254.169.254';
  let token: string | null = null;
  return async () => {
    if (token === null) {
      const headers = { 'x-aws-ec2-metadata-token-ttl-seconds': String(TOKEN_TTL_S) };
      const tokenResponse = await fetchMetadata(`${origin}/latest/api/token`, { method: 'PUT', headers });
      if (!tokenResponse.ok) return null;
      token = await tokenResponse.text();
    }
    const response = await fetchMetadata(`${origin}/latest/meta-data/spot/instance-action`, {
      headers: { 'x-aws-ec2-metadata-token': token },
    });
    if (response.status === 401) token = null;
    if (!response.ok) return null;
    const { action = 'terminate', time = '' } = (await response.json()) as { action?: string; time?: string };
    const atMs = Date.parse(time);
    const remainingMs = Number.isNaN(atMs) ? AWS_NOTICE_MS : Math.max(0, atMs - wallNowMs());
    return { reason: `AWS is reclaiming this spot instance (${action})`, remainingMs };
  };
}

/** GCE_METADATA_HOST is the override that the Google Cloud tools honor. */
function gcePoller({ environment }: NoticeWatchInit): NoticePoller {
  const host = environment('GCE_METADATA_HOST') ?? 'metadata.google.internal';
  return async () => {
    const response = await fetchMetadata(`http://${host}/computeMetadata/v1/instance/preempted`, {
      headers: { 'metadata-flavor': 'Google' },
    });
    if (!response.ok || (await response.text()).trim() !== 'TRUE') return null;
    return { reason: 'Google is reclaiming this spot instance', remainingMs: GCE_NOTICE_MS };
  };
}

/** Polls every two seconds until a notice arrives. Returns a function that stops polling. */
export function watchInterruptionNotices(init: NoticeWatchInit): () => void {
  const fetchNotice = { aws: awsPoller, gce: gcePoller }[init.provider](init);
  let isStopped = false;
  let cancel = (): void => {};
  const poll = (): void => {
    fetchNotice()
      // A missing or slow metadata service counts as no notice.
      .catch(() => null)
      .then((notice) => {
        if (isStopped) return;
        if (notice !== null) return init.onNotice(notice);
        cancel = init.after(POLL_MS, poll);
      });
  };
  poll();
  return () => {
    isStopped = true;
    cancel();
  };
}
