// POSIX shell scripts that start, list and terminate instances on an ssh host, and check its prerequisites. They need
// Linux (/proc), flock and setsid. Each script is one function that its last line calls, so a truncated script does
// nothing.
//
// An instance is a process group with a folder that holds its tags. The host must never be powered off, so the shutdown
// commands are shadowed in the PATH by mocks that only kill the group. The kill timer runs outside that group. An
// instance is identified by its leader's PID, start time and boot ID, so an unrelated process is never signaled.

import { BOOT_LOG_LINES_MAX } from '../../cloud.ts';
import { shellQuote } from '../../cloud-init.ts';
import { OUTPUT_PREFIX } from './host-call.ts';
import type { Host } from './inventory.ts';

export interface SshInstanceTags {
  readonly runId: string;
  readonly orderId: string;
  readonly expiresWallMs: number;
  readonly machineType: string;
}

/** Returns the name of the instance's folder. */
export const instanceFolderName = ({ runId, orderId }: Pick<SshInstanceTags, 'runId' | 'orderId'>): string => `${runId}.${orderId}`;

/**
 * Shared shell functions. They read fields 3, 5 and 22 of stat (proc(5)), counted after the parenthesized name, which
 * may contain any character. A zombie counts as dead.
 */
const SHELL_PRELUDE = `reply() { echo "${OUTPUT_PREFIX}$*"; }
read -r boot </proc/sys/kernel/random/boot_id
ticks() { line=; { read -r line <"/proc/$1/stat"; } 2>/dev/null; set -- \${line##*) }; [ "\${1:-Z}" = Z ] || echo "\${20}"; }
inGroup() {
  for stat in /proc/[0-9]*/stat; do
    line=; { read -r line <"$stat"; } 2>/dev/null; set -- "$group" \${line##*) }
    [ "\${2:-Z}" != Z ] && [ "$4" = "$1" ] && return 0
  done
  return 1
}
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

const writeFile = (path: string, text: string): string => `printf %s ${shellQuote(text)} >${path}`;

/**
 * The script prints `started`, `running` (already started), `gone` (already exited), `busy NAME` (another instance
 * occupies the host) or `failed REASON`.
 */
export function startInstanceScript(
  { folder, name: hostName }: Pick<Host, 'folder' | 'name'>,
  tags: SshInstanceTags,
  userData: string,
  killAfterS: number,
): string {
  const folderName = instanceFolderName(tags);
  const mockCommandLines = Object.entries(MOCK_COMMANDS).map(
    ([name, body]) => `${writeFile(`bin/${name}`, `#!/bin/sh\n${body}\n`)} || exit 73`,
  );
  return `${SHELL_PRELUDE}main() {
  ${openFolder(folder)}
  if [ -d ${folderName} ]; then if isAlive ${folderName}; then reply running; else reply gone; fi; return 0; fi
  for other in */; do if [ -d "$other" ] && isAlive "$other"; then reply busy "\${other%/}"; return 0; fi; done
  command -v curl >/dev/null || command -v wget >/dev/null || { reply failed 'it has neither curl nor wget'; return 0; }
  case $PWD in *:*) reply failed "the folder $PWD contains a colon, so it cannot be in PATH"; return 0 ;; esac
  mkdir ${folderName} ${folderName}/bin && cd ${folderName} || exit 73
  ${mockCommandLines.join('\n  ')}
  chmod 700 bin/*
  ${writeFile('timer.sh', KILL_TIMER_SCRIPT)} || exit 73
  ${writeFile('power.sh', supervisorScript(folderName, killAfterS))} || exit 73
  ${writeFile('boot.sh', userData)} || exit 73
  echo ${tags.expiresWallMs} ${shellQuote(tags.machineType)} >marks || exit 73
  env -i PATH="$PWD/bin:/usr/local/bin:/usr/bin:/bin" HOME="$PWD" LANG=C.UTF-8 \\
    QUILT_NODE_NAME=${shellQuote(hostName)} QUILT_PROGRAM_CACHE="$base/.programs" setsid /bin/sh ./power.sh </dev/null >>output.log 2>&1 9>&- &
  tries=0
  while [ ! -f process ] && [ "$tries" -lt 50 ]; do sleep 0.1; tries=$((tries + 1)); done
  if isAlive .; then reply started; else reply failed "$(tail -n 1 output.log)"; fi
}
main
`;
}

/** The script prints `RUN REQUEST EXPIRES TYPE running|gone` for each instance. */
export const listInstancesScript = (folder: string): string => `${SHELL_PRELUDE}main() {
  ${openFolder(folder)}
  for each in */; do
    each=\${each%/}
    { read -r expires type <"$each/marks"; } 2>/dev/null || continue
    if isAlive "$each"; then state=running; else state=gone; fi
    reply "\${each%%.*}" "\${each#*.}" "$expires" "$type" "$state"
  done
}
main
`;

/**
 * The script terminates these instances and deletes the folders of the run's dead instances, which contain the ticket.
 * It prints `left NAME` for each instance that survives.
 */
export const terminateInstancesScript = (folder: string, runId: string, tags: readonly string[]): string => `${SHELL_PRELUDE}main() {
  ${openFolder(folder)}
  for each in ${tags.join(' ')}; do
    isAlive "$each" || continue
    if [ -n "$now" ]; then kill -TERM "$group"; else kill -TERM "-$group"; fi
  done
  tries=0
  for each in ${tags.join(' ')}; do
    while isAlive "$each" && [ "$tries" -lt 50 ]; do sleep 0.2; tries=$((tries + 1)); done
    if isAlive "$each"; then kill -9 "-$group"; sleep 0.2; fi
    if isAlive "$each"; then sleep 3; fi
    if isAlive "$each"; then reply left "$each"; fi
  done
  for each in ${runId}.*; do if [ -d "$each" ] && ! isAlive "$each"; then rm -rf "$each"; fi; done
}
main 2>/dev/null
`;

/** The script prints the end of an instance's output. */
export const bootLogScript = (folder: string, folderName: string): string => `main() {
  ${openFolder(folder)}
  cd ${shellQuote(`./${folderName}`)} || exit 73
  cat output.log machine/boot.log 2>/dev/null | tail -n ${BOOT_LOG_LINES_MAX} | sed 's/^/${OUTPUT_PREFIX}/'
}
main
`;

/** Prints the host's Unix time in seconds. */
export const CLOCK_SCRIPT = `echo "${OUTPUT_PREFIX}$(date +%s)"\n`;

/** The script prints `missing NAME` for each prerequisite that the host lacks. */
export const prerequisitesScript = (folder: string): string => `main() {
  for name in flock setsid sha256sum tar env id; do command -v "$name" >/dev/null || echo "${OUTPUT_PREFIX}missing $name"; done
  command -v curl >/dev/null || command -v wget >/dev/null || echo "${OUTPUT_PREFIX}missing curl"
  [ -r /proc/sys/kernel/random/boot_id ] || echo "${OUTPUT_PREFIX}missing /proc"
  ${openFolder(folder)}
}
main
`;

/** The script prints the free space, in KiB, of the file system that holds the instances' folder. */
export const freeSpaceScript = (folder: string): string => `main() {
  ${openFolder(folder)}
  df -Pk . | { read -r header; read -r name size used free rest; echo "${OUTPUT_PREFIX}$free"; }
}
main
`;

/** Prints the host's operating system and architecture, such as `Linux x86_64`. */
export const PLATFORM_SCRIPT = `echo "${OUTPUT_PREFIX}$(uname -s) $(uname -m)"\n`;

/** Prints the address from which the host sees this connection come. */
export const CLIENT_ADDRESS_SCRIPT = `echo "${OUTPUT_PREFIX}\${SSH_CONNECTION%% *}"\n`;
