// Says which test files `npm test` runs, and how the files share the machine. Patterns are relative to the repository.
// `npm run test:all` runs every file, and prints the wall time and CPU time of each.

import { matchesGlob, relative, resolve } from 'node:path';

const rootPath = resolve(import.meta.dirname, '..');

/** `path` is absolute, or relative to the repository. */
export function isListed(patterns: readonly string[], path: string): boolean {
  const relativePath = relative(rootPath, resolve(rootPath, path));
  return patterns.some((pattern) => matchesGlob(relativePath, pattern));
}

/** Files that get no network namespace of their own, because they download packages or use the network of a lab. */
export const ON_HOST_NETWORK = [
  'test/smoke/package{,-archive}.test.ts',
  'test/long/{cloud/architectures,swarm/demo}.test.ts',
  'test/integration/cloud/boot{,-kills}.test.ts',
  'test/compliance/cloud-openstack-real.test.ts',
  'test/long/faults/keeper-systemd.test.ts',
];

/** Files that only compute, on manual clocks. They share processes, because starting one costs more than most of them. */
export const CPU_BOUND = [
  'test/tidy.test.ts',
  'test/{golden,property,sim,unit}/**/*.test.ts',
  'test/compliance/saved-files.test.ts',
  'test/smoke/{docs,notices,reference}.test.ts',
];

/** Files that replace or reload modules. Only Vite can do that for them. */
export const WITH_VITE = [
  'test/integration/transports/trust-store.test.ts',
  'test/integration/web/{host-names,websocket-thin}.test.ts',
  'test/smoke/fast-paths.test.ts',
];

/**
 * The files of `npm test`. They keep two cores busy, so a file adds half of its CPU time to the wait. The verdict's laws and
 * default thresholds stay here although they are expensive, because a wrong verdict is the worst fault that a change can cause.
 */
export const QUICK = {
  include: [
    ...CPU_BOUND,
    'test/compliance/{endpoint,fault,metric}.test.ts',
    'test/integration/{run,exec}.test.ts',
    'test/integration/cloud/committee-mirror.test.ts',
    'test/integration/faults/{agent,proxy}.test.ts',
    'test/integration/script/script.test.ts',
    'test/integration/sip/sip-stack.test.ts',
    'test/integration/swarm/{hosted-node,mesh}.test.ts',
    'test/integration/web/{http-features,http-framing,http-outcomes}.test.ts',
    'test/integration/webrtc/webrtc-target.test.ts',
  ],
  exclude: [
    'test/property/{anti-entropy,delivery,importers,load-profile,sdp,sip}.test.ts',
    'test/property/{codec,http2,media-codecs,merge-windows,plan,stats}.test.ts',
    'test/property/{cheapest-mix,rtp,valid-imports}.test.ts',
    'test/sim/{absence,alarms,departure,early-end,large-swarms,new-address,reachability,rebalance,seed-range,seeds,setup,troubles}.test.ts',
    'test/unit/protocols/meetings/{right-members,simulation,video}.test.ts',
    'test/unit/protocols/{media/marks/detector,media/sources-clips,sip/stack-network}.test.ts',
    'test/golden/released.test.ts',
    'test/unit/results/explain/{findings,ramps}.test.ts',
    'test/unit/results/judge/{compare/servers,lateness}.test.ts',
    'test/unit/results/{measure/timeline,summary/backends}.test.ts',
    'test/unit/app/{compile-module,launch/utilization,run/conclude-run,run/leave-report}.test.ts',
    'test/unit/faults/scheduler/fault-scheduler.test.ts',
    'test/unit/stats/example-set.test.ts',
    'test/unit/bootstrap/clouds/gce/{gce,large-launch}.test.ts',
    'test/unit/console/page/pure-modules.test.ts',
    'test/unit/scenario/import/har.test.ts',
    'test/unit/runtime/{node-artifacts,statistics/statistics,worker/claim-load}.test.ts',
  ],
};

/** Files that need an otherwise idle machine, because they require an untainted verdict or measure time or media quality. */
export const ALONE = [
  'test/integration/console/console-{browser,launch}.test.ts',
  'test/integration/run.test.ts',
  'test/integration/web/hls-oracle.test.ts',
  'test/long/cloud/locations.test.ts',
  'test/long/swarm/demo.test.ts',
  'test/long/faults/{command-labels,network-queues}.test.ts',
  'test/long/media/{hybrid-meeting,meeting-members,mixers,tutorial,video-bridges}.test.ts',
  'test/long/web/{browser-degradation,recipes-latency,script}.test.ts',
  'test/long/webrtc/webrtc-chromium.test.ts',
];

/**
 * Files that compute for long and pass however slowly they run. `npm run test:all` gives them the CPU time that other files
 * do not use. Those of `CPU_BOUND` may pause for minutes, so they must set no timeouts. The others run beside `ALONE`, and may
 * pause for many seconds. None may call `lowerTestPriority`.
 */
export const BACKGROUND = [
  'test/sim/*.test.ts',
  'test/property/{anti-entropy,delivery,importers,load-profile,sdp,sip,verdict-laws}.test.ts',
  'test/property/{codec,http2,media-codecs,merge-windows,plan,stats}.test.ts',
  'test/unit/{console/page/pure-modules,results/explain/findings,scenario/import/har}.test.ts',
  'test/unit/protocols/meetings/{simulation,video}.test.ts',
  'test/integration/bundle-rebuild.test.ts',
  'test/smoke/package-archive.test.ts',
  'test/long/h323/h323-{tables,random-peer}.test.ts',
  'test/long/faults/impact-noise.test.ts',
  'test/long/results/report-{command,page}.test.ts',
];

/** Files that take minutes or mostly wait. They start first, so that no group ends with one of them on an idle machine. */
export const FIRST = [
  // These force major collections, which take a second each once their shared process has loaded all the code.
  'test/unit/{app/logs/search-logs,protocols/media/udp/addresses,protocols/sip/history,scenario/data/workbook}.test.ts',
  'test/golden/released.test.ts',
  'test/unit/runtime/node-artifacts.test.ts',
  'test/sim/*.test.ts',
  'test/smoke/package{,-archive}.test.ts',
  'test/compliance/{endpoint,endpoint-programs,webrtc-sip,artifact-store,cloud-{aws,local,openstack,ssh},degradation/*}.test.ts',
  'test/integration/swarm/{kill,control,code-watchdog}.test.ts',
  'test/integration/cloud/launch{,-ssh}.test.ts',
  'test/integration/console/*.test.ts',
  'test/integration/results/{*-run,declarations}.test.ts',
  'test/long/cloud/{three-providers,kubernetes,proxy}.test.ts',
  'test/long/swarm/any-node.test.ts',
  'test/long/k6/k6-{failures,equivalence}.test.ts',
  'test/long/faults/{outage-demo,enrolled-runs,fault-types}.test.ts',
  'test/long/web/{differential,recordings,recipes}.test.ts',
  'test/long/results/{advice,healthy-targets,size-joined,size-meetings,analysis-s3}.test.ts',
  'test/long/secrets.test.ts',
];

/** The files of `ALONE` that use the most CPU time. They come last, when `BACKGROUND` has used what the others leave. */
export const LAST = ['test/long/cloud/locations.test.ts', 'test/long/media/{mixers,video-bridges}.test.ts'];
