// Keeps a Kubernetes lab running until Ctrl-C, for trying things by hand: node tools/lab/kubernetes/run.ts

import { once } from 'node:events';
import { startControlPlane } from './control-plane.ts';

const plane = await startControlPlane();
process.stdout.write(`export KUBECONFIG=${plane.kubeconfig}\n`);
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await plane.stop();
