// Lists the latencies that hold only the time spent waiting for the target, apart from their recorded uncertainty. Any other
// time, such as one that a script reads from its own clock, can include an unknown amount of generator delay.

const TYPES: readonly string[] = ['http', 'script', 'hls', 'websocket', 'viewer', 'sip'];

const METRICS = [
  '((hls_|ws_)?http|hls)_req_duration',
  'http_(req_(service|waiting|blocked|connecting)|redirect_duration|stream_(first_event|gap))',
  '(ep_join|iteration|operation)_duration',
  'ws_(connecting|delivery|ping|rtt|step_duration)',
  'hls_(connecting|first_frame)',
  '(sip_)?call_setup',
  '(sip|call)_(ringing|early_media|(request|register|reinvite|transfer)_duration)',
];
const METRIC_PATTERN = new RegExp(`^(${METRICS.join('|')})$`);

export const isTargetLatency = (metric: string): boolean => METRIC_PATTERN.test(metric);

/** Other endpoint types record some of these metrics too, but with the generator's delay. */
export const hasTargetLatencies = (type: string): boolean => TYPES.includes(type);
