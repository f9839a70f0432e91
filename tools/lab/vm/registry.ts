// A read-only image registry, from which the guest's Docker and kubelet pull. It implements the "Pull" section of the OCI
// Distribution Specification over image layouts, and every tag means a layout's only image.

import { once } from 'node:events';
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { OPERATOR, REGISTRY_PORT } from './addresses.ts';

const REQUEST = /^\/v2\/([\w-]+)\/(manifests|blobs)\/(sha256:[0-9a-f]{64})?/;

/** `layouts` has the folder of each image by name. The registry ends with this process. */
export async function startRegistry(layouts: ReadonlyMap<string, string>): Promise<void> {
  const server = createServer(({ url = '', method }, response) => {
    const [, name = '', kind, requestedDigest] = REQUEST.exec(url) ?? [];
    const layout = layouts.get(name);
    if (layout === undefined) return void response.writeHead(url === '/v2/' ? 200 : 404).end();
    const [manifest] = JSON.parse(readFileSync(join(layout, 'index.json'), 'utf8')).manifests;
    const digest: string = requestedDigest ?? manifest.digest;
    const path = join(layout, 'blobs', ...digest.split(':'));
    if (!existsSync(path)) return void response.writeHead(404).end();
    response.writeHead(200, {
      'content-type': kind === 'manifests' ? manifest.mediaType : 'application/octet-stream',
      'content-length': statSync(path).size,
      'docker-content-digest': digest,
    });
    if (method === 'HEAD') response.end();
    else createReadStream(path).pipe(response);
  });
  await once(server.listen(REGISTRY_PORT, OPERATOR).unref(), 'listening');
}
