// Runs the demo's store as a separate process, so that it can live on a lab host: `store.ts HOST PORT`.

import { serveStore } from './mock-store.ts';

const [host = '', port] = process.argv.slice(2);
await serveStore(host, Number(port));
