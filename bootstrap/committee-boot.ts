// The part of the boot script that only committee instances run. They start before any ticket exists and cannot reach
// the launcher, so they wait for two uploads from it (committee-upload.ts): the program, and the encrypted start
// message with the ticket. The receiver is written in Python, like spread.py, because Node arrives with the program.
// Afterward the instance serves the program to the load instances (mirror-main.ts).

import { shellJoin } from '../node/base/shell-quote.ts';

/** Files in the instance's folder. */
export const COMMITTEE_FILES = { key: 'upload.key', program: 'bundle.tar.gz', start: 'start', announce: 'announce' } as const;

export interface CommitteeBoot {
  /** Hex. Authenticates the uploads to this instance and encrypts its start message. */
  readonly uploadKey: string;
  /** The address and port on which the instance receives the program and later serves it. */
  readonly host: string;
  readonly port: number;
  /** Receives the uploads instead of `port`. It may be the mesh port, because the node starts after them. */
  readonly uploadPort?: number;
  /** The instance powers off if the uploads take longer. */
  readonly waitS: number;
}

const { key, program, start, announce } = COMMITTEE_FILES;

/** Reads a body only with a valid HMAC over its name, size and hash, and discards a body whose hash differs. */
const RECEIVER_SCRIPT = `import hashlib, hmac, http.server, os, socketserver, sys, threading
NAMES = ('${program}', '${start}')
KEY = bytes.fromhex(open('${key}').read())
lock = threading.Lock()
class Receiver(http.server.BaseHTTPRequestHandler):
  timeout = 30
  def log_message(self, *_): pass
  def do_PUT(self):
    name = self.path[1:]
    size, wanted, mac = (self.headers.get(each, '') for each in ('content-length', 'x-sha256', 'x-hmac'))
    right = hmac.new(KEY, f'{name} {size} {wanted}'.encode(), 'sha256').hexdigest()
    if name not in NAMES or not hmac.compare_digest(right.encode(), mac.encode()): return self.send_error(403)
    with lock:
      left, digest = int(size), hashlib.sha256()
      with open('upload.part', 'wb') as file:
        while left > 0:
          chunk = self.rfile.read(min(left, 1 << 18))
          if not chunk: return
          file.write(chunk); digest.update(chunk); left -= len(chunk)
      if digest.hexdigest() != wanted: return self.send_error(400)
      os.rename('upload.part', name)
      self.send_response(204); self.end_headers()
      if all(map(os.path.exists, NAMES)): os._exit(0)
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Receiver).serve_forever()
`;

/** Returns shell commands that store the program and the start message in the folder, or exit. The caller verifies the program's hash. */
export const receiveSteps = ({
  uploadKey,
  host,
  port,
  uploadPort = port,
  waitS,
}: CommitteeBoot): string => `printf %s ${shellJoin(uploadKey)} >${key}
cat >receive.py <<'END'
${RECEIVER_SCRIPT}END
log 'waiting for the launcher on port ${uploadPort}'
timeout --foreground -k 5 ${waitS} python3 -I -B receive.py ${shellJoin(host)} ${uploadPort} &
receiver=$!
trap 'kill -TERM "$receiver"; exit 143' TERM INT HUP
wait "$receiver" || { log "the launcher did not upload the program (code $?)"; exit 1; }
trap 'exit 143' TERM INT HUP`;

/**
 * Returns shell commands that run after the program is extracted. They write the ticket and the node's key, and set
 * $announce to arguments for `join`.
 *
 * The launcher starts the load instances once the committee has joined, and each tries the peer-to-peer download only
 * once. The commands therefore wait until the mirror prints that it listens, or exits.
 */
export const mirrorSteps = ({ host, port }: CommitteeBoot): string => `./runtime/node dist/mirror.mjs unseal || exit 1
{ ./runtime/node dist/mirror.mjs serve ${shellJoin(host)} ${port} "$wanted" & } | read -r listening
announce="--announce $(cat ${announce})"
`;
