// Keeps a Kubernetes lab running until Ctrl-C, for trying things by hand. It needs root. Pods can reach the given ports
// of this machine's loopback.
//
//   node tools/lab/kubernetes/run.ts [PORT...]

import { once } from 'node:events';
import { startControlPlane } from './control-plane.ts';
import { startKubelets } from './kubelet.ts';

const plane = await startControlPlane();
const kubelets = await startKubelets(plane);
for (const port of process.argv.slice(2)) process.stdout.write(`# Pods reach port ${port} at ${await kubelets.expose(Number(port))}\n`);
process.stdout.write(`export KUBECONFIG=${plane.kubeconfig}\n`);
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await kubelets.stop();
await plane.stop();
