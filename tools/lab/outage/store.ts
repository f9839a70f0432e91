// The demo's store as a process, so that it can live on a host of the lab: `store.ts HOST PORT`.

import { serveStore } from '../../target/store.ts';

const [host = '', port] = process.argv.slice(2);
await serveStore(host, Number(port));
