// A minimal client on Node's own HTTP/2, for the h2-rate benchmark. It opens the same number of connections, each with
// one request at a time.

import { connect } from 'node:http2';

const [connections, url = ''] = process.argv.slice(2);
for (let index = 0; index < Number(connections); index++) {
  const session = connect(url, { rejectUnauthorized: false });
  const next = (): void => {
    const stream = session.request({ ':path': '/' });
    stream.resume();
    stream.on('end', next);
  };
  next();
}
