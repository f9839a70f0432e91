// Renders the shell line that joins a machine without quilt-swarm, and the script that the line downloads. The line holds
// the script's hash and the script holds the bundle's, so nothing runs unverified although both travel over plain HTTP.
// The ticket is only in the line. Both need no more than a POSIX shell, curl or wget, sha256sum and tar, as BusyBox has them.
// wget gets no timeout option, because that crashes the BusyBox of Debian 12.

import { createHash } from 'node:crypto';
import { EXIT } from '../../node/base/errors.ts';
import { shellJoin } from '../../node/base/shell-quote.ts';
import { bundleName, type ProgramBundle } from './program-bundle.ts';

/**
 * `platforms` are the outputs of `uname -sm` where the bundle runs. The script has its own URL in $0, and flags for `join` in $@.
 * It has no final newline, because the command substitution that reads it would drop one.
 */
export const joinScript = (bundle: ProgramBundle, ...platforms: string[]): string => `url=\${0%/*}/${shellJoin(bundleName(bundle))}
refuse() { echo "quilt-swarm: $*" >&2; exit ${EXIT.badConfiguration}; }
platforms=${shellJoin(platforms.join(' or '))}
case $(uname -sm) in ${platforms.map((platform) => shellJoin(platform)).join('|')}) ;; *)
  refuse "the program at $url is for $platforms, but this machine is $(uname -sm): start the seed with --arch, or install quilt-swarm here"
esac
if [ ! -w . ]; then scratch=$(mktemp -d) && cd "$scratch" && echo "working in $scratch" >&2; fi
program=$(mktemp -d "$PWD/.quilt-program.XXXXXX") || refuse "cannot write to $PWD: run this in another folder"
# The node replaces this shell, so that it receives signals directly. A watcher deletes the program after it has exited.
(trap '' HUP INT TERM; while kill -0 $$; do sleep 1; done; rm -rf "$program") </dev/null >/dev/null 2>&1 &
archive=$program/bundle.tar.gz
echo "downloading quilt-swarm (${Math.ceil(bundle.sizeBytes / 1e6)} MB)" >&2
fetch() {
  if command -v curl >/dev/null; then curl -gfsS --connect-timeout 10 --speed-time 30 "$url"; else wget -qO- "$url"; fi
}
fetch | head -c ${bundle.sizeBytes} >"$archive" || refuse "cannot store $url in $PWD: free some space"
[ "$(wc -c <"$archive")" -eq ${bundle.sizeBytes} ] || refuse "the download from $url is incomplete: check that the seed is still running"
sha256sum <"$archive" | grep -q ^${bundle.sha256} || refuse "the download from $url has the wrong hash, so it was not started"
tar -xzf "$archive" -C "$program" && rm "$archive" || refuse "cannot unpack $url in $PWD"
"$program/runtime/node" --version >/dev/null ||
  refuse "the program from $url does not start here: it needs glibc 2.28 or newer, libatomic, and a folder that is not mounted noexec"
exec "$program/quilt-swarm" join "$@"`;

/** Words that the user appends become flags of `join`. The line begins with a program, so that `nohup` can precede it. */
export function joinCommand(scriptUrl: string, script: string, ticket: string): string {
  const hash = createHash('sha256').update(script).digest('hex');
  const steps = [
    'e="is the seed running, and its port open? curl or wget cannot fetch";s=$(exec 2>/dev/null;curl -gfsm9 "$0"||timeout 9 wget -qO- "$0")',
    `e="wrong hash at"&&printf %s "$s"|sha256sum|grep -q ^${hash}`,
    `eval "$s";echo "$e $0">&2;exit ${EXIT.badConfiguration}`,
  ];
  return `env QUILT_TICKET=${shellJoin(ticket, 'sh', '-c', steps.join('&&'), scriptUrl)}`;
}
