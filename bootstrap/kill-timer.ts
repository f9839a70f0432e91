// The last-resort shutdown of an instance: an operating system timer that works without any quilt-swarm process.
// cloud-init's `bootcmd` arms it on every boot, and the deadline is stored on disk, so a reboot does not extend it. A
// rebooted instance also shuts down, because `runcmd` starts the node only once and the instance would be billed for
// nothing.

import { shellJoin } from '../node/base/shell-quote.ts';

/** The instance's working folder. /opt is on disk even where /tmp and /run are small tmpfs mounts. */
export const BOOT_FOLDER = '/opt/quilt-swarm';

/**
 * Where powering off does not terminate an instance, the provider's user data puts a script with this name in the
 * folder. It runs before the power-off.
 */
export const SELF_DELETE_FILE = 'end';
const SELF_DELETE_S_MAX = 60;

/** Minimum time for an instance that reboots after its deadline, so that its network comes up and it can terminate properly. */
const REMAINING_S_MIN = 180;

/** Reboot delay after a kernel panic. A hung instance would be billed indefinitely. */
const PANIC_S = 10;

/** /run is empty after each boot. */
const FIRST_BOOT_MARKER = '/run/quilt-first-boot';
export const REBOOT_UNIT = 'quilt-again.service';

/**
 * By default a timer and its service wait for sysinit.target (systemd.timer(5)), which waits for cloud-init's
 * `bootcmd`, which waits for systemd-run. That would deadlock the boot, so default dependencies are disabled.
 */
const NO_DEFAULT_DEPENDENCIES = '--timer-property=DefaultDependencies=no --property=DefaultDependencies=no';

/**
 * Returns shell commands that arm the best available timer: systemd (exact, and survives this shell), shutdown (whole
 * minutes), or sleep. `seconds` is a shell word.
 */
export function killTimer(seconds: string, folder: string): string {
  // No semicolon, because systemd-run would pass it on with a backslash.
  const selfDelete = `timeout ${SELF_DELETE_S_MAX} ${shellJoin(`${folder}/${SELF_DELETE_FILE}`)} || :`;
  const timer = `--unit=quilt-kill-timer --on-active=${seconds} --timer-property=AccuracySec=1s ${NO_DEFAULT_DEPENDENCIES}`;
  return [
    `if systemd-run --quiet ${timer} sh -c ${shellJoin(`${selfDelete} && systemctl poweroff --force`)}; then :`,
    `elif shutdown -P +$(((${seconds} + 59) / 60)) 'quilt-swarm: the run is over'; then :`,
    `else (sleep ${seconds}; ${selfDelete}; poweroff -f) </dev/null >/dev/null 2>&1 & fi`,
  ].join('\n');
}

/**
 * Returns the `bootcmd` script. An image taken from an instance contains that instance's deadline, so the deadline is
 * stored with cloud-init's INSTANCE_ID.
 */
export function bootCommand(killAfterS: number, folder: string): string {
  const deadline = shellJoin(`${folder}/deadline`);
  return `now=$(date +%s) left=${killAfterS} id= until=
{ read -r id until <${deadline}; } 2>/dev/null
[ "$id" = "$INSTANCE_ID" ] || until=
case "$until" in
  '' | *[!0-9]*) isFirst=yes ;;
  *) isFirst=no left=$((until - now)) ;;
esac
[ "$left" -le ${killAfterS} ] || left=${killAfterS}
[ "$isFirst" = yes ] || [ "$left" -ge ${REMAINING_S_MIN} ] || left=${REMAINING_S_MIN}
${killTimer('$left', folder)}
sysctl -q kernel.panic=${PANIC_S}
[ "$isFirst" = no ] || { touch ${FIRST_BOOT_MARKER}; mkdir -p ${shellJoin(folder)}; echo "$INSTANCE_ID $((now + left))" >${deadline}; sync; }`;
}

/**
 * A systemd unit that powers off after a reboot. The first boot enables it, so it runs even if cloud-init no longer
 * finds its user data. It starts late, so that it does not delay the boot.
 */
export const rebootUnit = (folder: string): string => `[Unit]
Description=quilt-swarm: powers off after a reboot, as the node does not restart
ConditionPathExists=!${FIRST_BOOT_MARKER}
Wants=network-online.target
After=network-online.target
[Service]
Type=oneshot
ExecStart=-/usr/bin/timeout ${SELF_DELETE_S_MAX} ${folder}/${SELF_DELETE_FILE}
ExecStart=/bin/systemctl poweroff
[Install]
WantedBy=multi-user.target
`;
