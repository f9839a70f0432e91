// POSIX shell scripts that start, list and terminate instances on an ssh host, and check its prerequisites. They need
// Linux (/proc), flock, setsid and grep. Each script is one function that its last line calls, so a truncated script does
// nothing.
//
// An instance is a process group with a folder that holds its tags. The host must never be powered off, so the shutdown
// commands are shadowed in the PATH by mocks that only kill the group. The kill timer runs outside that group. An
// instance is identified by its leader's PID, start time and boot ID, so an unrelated process is never signaled.
//
// Lab machines often share their folder over NFS. An instance therefore records its host, and each host sees only its own.

import { BOOT_LOG_LINES_MAX, type LauncherProbe } from '../../cloud.ts';
import { REPORT_PATH, shellQuote } from '../../cloud-init.ts';
import { OUTPUT_PREFIX } from './host-call.ts';
import type { Host } from './inventory.ts';

export interface SshInstanceTags {
  readonly runId: string;
  readonly orderId: string;
  readonly expiresWallMs: number;
  readonly machineType: string;
  /** Who launches the instance, as USER@MACHINE. */
  readonly operator: string;
}

/** Returns the name of the instance's folder. */
export const instanceFolderName = ({ runId, orderId }: Pick<SshInstanceTags, 'runId' | 'orderId'>): string => `${runId}.${orderId}`;

/**
 * Shared shell functions. They read fields 3, 5 and 22 of stat (proc(5)), counted after the parenthesized name, which
 * may contain any character. A zombie counts as dead. `inGroup` searches with grep, because the shell's `read` makes a
 * system call for every byte.
 */
const SHELL_PRELUDE = `reply() { echo "${OUTPUT_PREFIX}$*"; }
read -r boot </proc/sys/kernel/random/boot_id
ticks() { line=; { read -r line <"/proc/$1/stat"; } 2>/dev/null; set -- \${line##*) }; [ "\${1:-Z}" = Z ] || echo "\${20}"; }
inGroup() { LC_ALL=C grep -qs ") [^Z] [0-9]* $group [^)]*\\$" /proc/[0-9]*/stat; }
isAlive() {
  group=; start=; then=
  { read -r group start then <"$1/process"; } 2>/dev/null
  [ -n "$start" ] && [ "$then" = "$boot" ] || return 1
  now=$(ticks "$group")
  [ "$now" = "$start" ] && return 0
  [ -z "$now" ] && inGroup
}
`;

/** `flock` has a timeout in case another script hangs while holding the lock. The lock is released when the script exits. */
const openFolder = (folder: string): string => `base=${shellQuote(folder)}
  case $base in /*) ;; *) base=$HOME/$base ;; esac
  umask 077
  mkdir -p "$base" && cd "$base" || exit 71
  exec 9>lock && flock -w 20 9 || exit 72`;

type HostFolder = Pick<Host, 'folder' | 'name'>;

/**
 * Returns a script that runs `body` in the host's folder. A host recognizes its instances by its name, or else by its boot ID
 * and the address of its sshd, because another inventory may name it differently. Those of earlier releases record no host.
 * `findOwn NAME` sets $own to the folder of an instance, which is NAME@HOST if another host had taken NAME. `replyIfBusy FOLDER` prints
 * `busy NAME EXPIRES OPERATOR` for a live instance. Those of earlier releases record no operator.
 */
const inFolder = ({ folder, name }: HostFolder, body: string): string => `${SHELL_PRELUDE}hostName=${shellQuote(name)}
hostId="$boot/\${SSH_CONNECTION#* * }"
isOwn() {
  [ -f "$1/marks" ] && [ ! -f "$1/host" ] && return 0
  { read -r ownerName ownerId <"$1/host"; } 2>/dev/null || return 1
  [ "$ownerName" = "$hostName" ] || [ "$ownerId" = "$hostId" ]
}
findOwn() {
  for own in "./$1" "./$1"@*; do isOwn "$own" && return 0; done
  return 1
}
replyIfBusy() {
  isAlive "$1" || return 1
  expires=; operator=
  { read -r expires type <"$1/marks"; read -r operator <"$1/operator"; } 2>/dev/null
  reply busy "\${1%%@*}" "$expires" "$operator"
}
main() {
  ${openFolder(folder)}
  ${body}
}
main
`;

/**
 * Script of the group leader. It first records its identity and starts the kill timer, and finally kills whatever the
 * boot script left running.
 */
const supervisorScript = (folderName: string, killAfterS: number): string => `${SHELL_PRELUDE}
echo "$$ $(ticks $$) $boot" >process.part && mv process.part process || exit 1
QUILT_MACHINE=$$; export QUILT_MACHINE
[ "$(id -u)" = 0 ] && /usr/bin/systemd-run --quiet --collect --unit=${shellQuote(`quilt-kill-${folderName}`)} /bin/sh "$PWD/timer.sh" "$PWD" ${killAfterS} 2>/dev/null ||
setsid /bin/sh ./timer.sh "$PWD" ${killAfterS} </dev/null >/dev/null 2>&1 &
/bin/sh ./boot.sh & script=$!
trap 'kill -TERM "$script"' TERM
wait "$script"
while kill -0 "$script" 2>/dev/null; do wait "$script"; done
kill -9 "-$$"
`;

/** The kill timer. It uses the host's uptime, which cannot be changed, and exits when the instance is gone. */
const KILL_TIMER_SCRIPT = `${SHELL_PRELUDE}
uptime() { read -r up rest </proc/uptime; echo "\${up%.*}"; }
until=$(($(uptime) + $2))
while isAlive "$1"; do
  left=$((until - $(uptime)))
  if [ "$left" -le 0 ]; then kill -9 "-$group"; exit 0; fi
  if [ "$left" -gt 2 ]; then left=2; fi
  sleep "$left"
done
`;

const MOCK_COMMANDS = {
  poweroff: 'kill -9 "-$QUILT_MACHINE"',
  systemctl: 'kill -9 "-$QUILT_MACHINE"',
  reboot: 'exit 1',
  halt: 'exit 1',
  shutdown: 'exit 1',
  'systemd-run': 'exit 1',
  sync: 'exit 0',
};

export const NODE_SEARCH_PATH = '/usr/local/bin:/usr/bin:/bin';

const writeFile = (path: string, text: string): string => `printf %s ${shellQuote(text)} >${path}`;

/**
 * The script prints `started`, `running` (already started), `gone` (already exited), `busy ...` (another instance
 * occupies the host) or `failed REASON`.
 */
export function startInstanceScript(host: HostFolder, tags: SshInstanceTags, userData: string, killAfterS: number): string {
  const folderName = instanceFolderName(tags);
  const mockCommandLines = Object.entries(MOCK_COMMANDS).map(
    ([name, body]) => `${writeFile(`bin/${name}`, `#!/bin/sh\n${body}\n`)} || exit 73`,
  );
  const sharedFolderName = `${folderName}@${host.name.replaceAll(':', '_')}`;
  return inFolder(
    host,
    `if findOwn ${folderName}; then if isAlive "$own"; then reply running; else reply gone; fi; return 0; fi
  for other in *; do
    case $other in ${tags.runId}.*) isOwn "$other" || continue ;; esac
    if replyIfBusy "$other"; then return 0; fi
  done
  command -v curl >/dev/null || command -v wget >/dev/null || { reply failed 'it has neither curl nor wget'; return 0; }
  case $PWD in *:*) reply failed "the folder $PWD contains a colon, so it cannot be in PATH"; return 0 ;; esac
  own=${folderName}
  mkdir "$own" 2>/dev/null || { own=${shellQuote(sharedFolderName)}; mkdir "$own"; } || exit 73
  cd "./$own" && echo "$hostName $hostId" >host && mkdir bin || exit 73
  ${mockCommandLines.join('\n  ')}
  chmod 700 bin/*
  ${writeFile('timer.sh', KILL_TIMER_SCRIPT)} || exit 73
  ${writeFile('power.sh', supervisorScript(folderName, killAfterS))} || exit 73
  ${writeFile('boot.sh', userData)} || exit 73
  ${writeFile('operator', `${tags.operator}\n`)} || exit 73
  echo ${tags.expiresWallMs} ${shellQuote(tags.machineType)} >marks || exit 73
  env -i PATH="$PWD/bin:${NODE_SEARCH_PATH}" HOME="$PWD" LANG=C.UTF-8 \\
    QUILT_NODE_NAME="$hostName" QUILT_PROGRAM_CACHE="$base/.programs" setsid /bin/sh ./power.sh </dev/null >>output.log 2>&1 9>&- &
  tries=0
  while [ ! -f process ] && [ "$tries" -lt 50 ]; do sleep 0.1; tries=$((tries + 1)); done
  if isAlive .; then reply started; else reply failed "$(tail -n 1 output.log)"; fi`,
  );
}

/** The script prints `RUN REQUEST EXPIRES TYPE running|gone` for each instance. */
export const listInstancesScript = (host: HostFolder): string =>
  inFolder(
    host,
    `for each in */; do
    each=\${each%/}
    isOwn "$each" || continue
    { read -r expires type <"$each/marks"; } 2>/dev/null || continue
    if isAlive "$each"; then state=running; else state=gone; fi
    each=\${each%%@*}
    reply "\${each%%.*}" "\${each#*.}" "$expires" "$type" "$state"
  done`,
  );

/**
 * The script terminates these instances, and deletes the files of the run's dead instances, which include the ticket. An
 * instance with results keeps its tags and its report. The script prints `left NAME` for each instance that survives.
 * It releases the lock before it waits, because other hosts may share that lock.
 */
export const terminateInstancesScript = (host: HostFolder, runId: string, tags: readonly string[]): string =>
  inFolder(
    host,
    `exec 2>/dev/null
  deleteAllBut() {
    kept=$1
    while [ "$kept" != "$each" ]; do
      parent=\${kept%/*}
      for path in "$parent"/* "$parent"/.[!.]*; do
        case $path in "$kept" | "$each/marks" | "$each/host") ;; *) rm -rf "$path" ;; esac
      done
      kept=$parent
    done
  }
  set --
  for each in ${runId}.*; do if isOwn "$each"; then set -- "$@" "$each"; fi; done
  exec 9>&-
  for each in ${tags.join(' ')}; do
    findOwn "$each" && isAlive "$own" || continue
    if [ -n "$now" ]; then kill -TERM "$group"; else kill -TERM "-$group"; fi
  done
  tries=0
  for each in ${tags.join(' ')}; do
    findOwn "$each" || continue
    while isAlive "$own" && [ "$tries" -lt 50 ]; do sleep 0.2; tries=$((tries + 1)); done
    if isAlive "$own"; then kill -9 "-$group"; sleep 0.2; fi
    if isAlive "$own"; then sleep 3; fi
    if isAlive "$own"; then reply left "$each"; fi
  done
  for each in "$@"; do
    isAlive "$each" && continue
    report=$each/${REPORT_PATH}
    deleteAllBut "$report"
    [ -s "$report/summary.json" ] || [ -s "$report/windows.bin" ] || rm -rf "$each/marks" "$each"
  done`,
  );

/** The script sends the files of an instance's report, or only `file`, in the format of host-download.ts. */
export const reportScript = (host: HostFolder, folderName: string, file?: string): string =>
  inFolder(
    host,
    `exec 9>&-
  findOwn ${shellQuote(folderName)} && cd "$own/${REPORT_PATH}" 2>/dev/null || return 0
  for file in ${file === undefined ? '* */* */*/*' : shellQuote(file)}; do
    [ -f "$file" ] || continue
    size=$(($(wc -c <"$file"))) || exit 74
    echo; reply file "$size" "$file"
    head -c "$size" <"$file" || exit 74
  done`,
  );

/** The script deletes what is left of a dead instance. */
export const removeInstanceScript = (host: HostFolder, folderName: string): string =>
  inFolder(host, `if findOwn ${shellQuote(folderName)} && ! isAlive "$own"; then rm -rf "$own"; fi`);

/** The script prints the end of an instance's output. */
export const bootLogScript = (host: HostFolder, folderName: string): string =>
  inFolder(
    host,
    `findOwn ${shellQuote(folderName)} && cd "$own" || exit 73
  cat output.log machine/boot.log 2>/dev/null | tail -n ${BOOT_LOG_LINES_MAX} | sed 's/^/${OUTPUT_PREFIX}/'`,
  );

/** Returns a script with the same exit code, whose output is compressed. */
export const compressedScript = (script: string): string => `exec 4>&1
code=$({ { (eval ${shellQuote(script)}) 4>&- 5>&-; echo "$?" >&5; } | gzip -1 >&4; } 5>&1) || exit
exit "$code"
`;

const IDENTIFY = `${SHELL_PRELUDE}identify() { echo "$1 $(ticks "$1") $boot"; }`;

/**
 * The script prints the identity of its session's sshd process, which is the shell's parent, or its grandparent if the login
 * shell stays in between. Only OpenSSH is known to have a process for each session, so any other server gives no line.
 */
export const SESSION_IDENTITY_SCRIPT = `${IDENTIFY}
line=; { read -r line <"/proc/$PPID/stat"; } 2>/dev/null; set -- \${line##*) }
for pid in "$PPID" "$2"; do
  if grep -q '^sshd.*: .*@notty' "/proc/$pid/cmdline" 2>/dev/null; then reply "$(identify "$pid")"; break; fi
done
`;

/** The script ends the session with this identity if it still exists, and waits until its ports are free. */
export const endSessionScript = (identity: string): string => `${IDENTIFY}
stale=${shellQuote(identity)}
exists() { [ -n "$stale" ] && [ "$(identify "\${stale%% *}")" = "$stale" ]; }
if exists; then kill "\${stale%% *}"; fi
tries=0
while exists && [ "$tries" -lt 40 ]; do sleep 0.05; tries=$((tries + 1)); done
`;

/**
 * The script prints lines of the form `KEY VALUE`: the `platform`, the `clock` in Unix seconds, the `client` address that the host
 * sees, each `missing` prerequisite, the `free` KiB in the host's folder, and the instance with which the host is `busy`.
 */
export const inspectionScript = (host: HostFolder): string => `reply() { echo "${OUTPUT_PREFIX}$*"; }
reply platform "$(uname -s) $(uname -m)"
reply clock "$(date +%s)"
reply client "\${SSH_CONNECTION%% *}"
for name in flock setsid sha256sum tar env id grep; do command -v "$name" >/dev/null || reply missing "$name"; done
command -v curl >/dev/null || command -v wget >/dev/null || reply missing curl
[ -r /proc/sys/kernel/random/boot_id ] || reply missing /proc
${inFolder(
  host,
  `df -Pk . | { read -r header; read -r name size used free rest; reply free "$free"; }
  for other in *; do if isOwn "$other" && replyIfBusy "$other"; then break; fi; done`,
)}`;

/** Allows for two lost SYN segments. Behind a firewall that drops packets, every launch waits this long. */
const PROBE_S_MAX = 4;

/** The script prints `reached` for each URL that returns the body. Like the boot script, it ignores the user's proxy settings. */
export const probeScript = ({ urls, body }: LauncherProbe): string => `fetch() {
  if command -v curl >/dev/null; then env -i PATH="$PATH" curl -q --silent --globoff --max-time ${PROBE_S_MAX} "$1"
  else env -i PATH="$PATH" wget -q -T ${PROBE_S_MAX} -t 1 -O - "$1"; fi
}
main() {
  for url in ${urls.map(shellQuote).join(' ')}; do
    { [ "$(fetch "$url" </dev/null 2>/dev/null)" != ${shellQuote(body)} ] || echo "${OUTPUT_PREFIX}reached"; } &
  done
  wait
}
main
`;
