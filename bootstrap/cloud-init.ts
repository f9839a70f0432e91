// Renders the cloud-init user data and the boot script of an instance. The order of the steps matters: arm the
// operating system's kill timer (kill-timer.ts); download the bundle and verify its hash; run `quilt-swarm join`; power
// off, whatever the outcome. The bundle comes from peers (spread.py), failing that from one of its URLs, or from the
// launcher on a committee instance (committee-boot.ts).
//
// The only secret is the run's ticket, which expires, or the key that decrypts it. Every value is quoted: with
// JSON.stringify in the user data (JSON is valid YAML) and with single quotes in the shell. Each provider's module
// encodes the text.

import { fail, ok, type Result } from '../node/base/errors.ts';
import { KEEP_STEPS, RESTORE_STEPS } from './bundle/program-cache.ts';
import { type CommitteeBoot, mirrorSteps, receiveSteps } from './committee-boot.ts';
import { bootCommand, killTimer, REBOOT_UNIT, rebootUnit } from './kill-timer.ts';

/** Parameters for peer-to-peer download of the bundle, which instances try before the bundle URLs. */
export interface PeerDownloadConfig {
  /** Base URL on the seed, including the token. It serves spread.py, the block list, the blocks and the tracker. */
  readonly url: string;
  /** Hex-encoded hash of spread.py. */
  readonly scriptSha256: string;
  /** Hex-encoded hash of the block list. */
  readonly blocksSha256: string;
  /** ADDRESS:PORT on which the instance serves peers until it joins, or null if peers cannot reach it. */
  readonly listen: string | null;
}

/** An instance that has its ticket from the start and downloads the bundle. */
export interface DownloadBoot extends CommonBoot {
  /** Ticket for joining the swarm, valid until it expires. */
  readonly ticket: string;
  /** URLs that are tried in order, for several rounds: a signed URL of the artifact store, the seed, and seeds elsewhere. */
  readonly bundleUrls: readonly string[];
  /** If absent, every instance downloads the whole bundle from `bundleUrls`. */
  readonly spread?: PeerDownloadConfig;
  /** Whether the host keeps the bundle for later runs, and uses one that it has kept. */
  readonly keepsProgram?: boolean;
}

export type BootInit = DownloadBoot | (CommonBoot & { readonly committee: CommitteeBoot });

export interface CommonBoot {
  /** Hex-encoded. A bundle with a different hash is not started. */
  readonly bundleSha256: string;
  /** Whole seconds from boot until the instance is shut down, regardless of what it is running. */
  readonly killAfterS: number;
  /**
   * Whether the provider deletes the instance and all its billed resources after `killAfterS`. It does not do so for an
   * instance that has powered itself off, whose disk and address would still be billed.
   */
  readonly isDeletedByProvider?: boolean;
  /** The node's `--label` values, such as `region` and `vendor`. */
  readonly labels: Readonly<Record<string, string>>;
  /** Extra arguments for `join`, such as `--listen` and its value. */
  readonly joinFlags: readonly string[];
  /** Environment variables for `join`. User data is no place for secrets. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Working folder of the run on the instance. For scripts, it may be relative to their working directory. */
  readonly folder: string;
}

/** The working folder of a boot script that runs on a host, and the node's report below it. */
export const SCRIPT_FOLDER = 'machine';
export const REPORT_PATH = `${SCRIPT_FOLDER}/data/report`;

const FETCH_ROUNDS = 10;
const FETCH_PAUSE_S = 6;
/** Time limit per attempt. The next attempt resumes a partial download. */
const FETCH_S_MAX = 300;

/** Exceeds the worst case under spread.py's own limits: downloading, seeding, and one step of each that has just started. */
const PEER_DOWNLOAD_S_MAX = 1020;

/** Delay of the kill timer where the provider deletes instances, so that the timer only fires if the provider failed to. */
const PROVIDER_DELETE_GRACE_S = 900;

/** Quotes any text as a single POSIX shell word (POSIX.1-2017, XCU 2.2.2). */
export const shellQuote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** Returns the seconds from boot until the kill timer fires. */
const killDelayS = ({ killAfterS, isDeletedByProvider = false }: BootInit): number =>
  killAfterS + (isDeletedByProvider ? PROVIDER_DELETE_GRACE_S : 0);

/** Returns shell commands that download bundle.tar.gz from peers. Without python3, or on any failure, they leave no file. */
function peerDownloadSteps({ url, scriptSha256, blocksSha256, listen }: PeerDownloadConfig): string {
  const flags = ['--seed', url, '--blocks', blocksSha256, '--out', 'bundle.tar.gz', ...(listen === null ? [] : ['--listen', listen])];
  return `
spread() {
  command -v python3 >/dev/null && fetch ${shellQuote(`${url}/spread.py`)} spread.py && hasHash ${shellQuote(scriptSha256)} spread.py || return 1
  timeout --foreground -k 5 ${PEER_DOWNLOAD_S_MAX} python3 -I -B spread.py ${flags.map(shellQuote).join(' ')}
}
[ "$isFetched" = yes ] || interruptibly spread; code=$?
if hasHash "$wanted" bundle.tar.gz; then isFetched=yes; else log "no bundle from other machines (code $code)"; rm -f bundle.tar.gz; fi
rm -f spread.py`;
}

const WGET = 'wget --quiet --timeout=30 --continue --output-document="$2" "$1"';
/** Slim images have neither curl nor wget. This download does not resume. */
const PYTHON_FETCH = `python3 -I -c 'import shutil, sys, urllib.request as r; sys.tracebacklimit = 0; shutil.copyfileobj(r.urlopen(sys.argv[1], timeout=30), open(sys.argv[2], "wb"))' "$1" "$2"`;
/** It needs less CPU than tar with GNU gzip. The archive is verified, so no filter may refuse its symbolic links. */
const PYTHON_EXTRACT = `python3 -I -c 'import sys, tarfile; sys.tracebacklimit = 0; t = tarfile.open("bundle.tar.gz", copybufsize=1 << 18); t.extraction_filter = lambda member, _: member; t.extractall()'`;

/** What runs the script: a cloud instance, an existing host, or a container, which ends when the script does. */
type Platform = 'instance' | 'host' | 'container';

/** The local provider names this computer's Node in QUILT_LOCAL_NODE. */
const NODE_FETCH = `"$QUILT_LOCAL_NODE" -e 'http.get(process.argv[1], (body) => body.pipe(fs.createWriteStream(process.argv[2])))' "$1" "$2"`;

const FETCH_WITHOUT_CURL: Readonly<Record<Platform, string>> = {
  instance: `else ${WGET}`,
  container: `elif command -v python3 >/dev/null; then ${PYTHON_FETCH}\n  else ${WGET}`,
  host: `elif command -v wget >/dev/null; then ${WGET}
  elif [ -n "$QUILT_LOCAL_NODE" ]; then ${NODE_FETCH}
  else log 'cannot download the bundle: install curl or wget'; exit 127`,
};

const SHA256SUM = 'echo "$1  $2" | sha256sum --check --status';
const PYTHON_HASH = `python3 -I -S -c 'import hashlib, sys; h = hashlib.sha256(); f = open(sys.argv[1], "rb"); any(map(h.update, iter(lambda: f.read(1 << 18), b""))); print(h.hexdigest())' "$2"`;
const NODE_HASH = `"$QUILT_LOCAL_NODE" -e 'fs.createReadStream(process.argv[1]).pipe(crypto.createHash("sha256").setEncoding("hex")).pipe(process.stdout)' "$2"`;

/** Python uses the CPU's SHA instructions, unlike many builds of sha256sum. macOS may have no sha256sum. */
const CHECK_HASH: Readonly<Record<Platform, string>> = {
  instance: SHA256SUM,
  container: `[ "$(${PYTHON_HASH})" = "$1" ]`,
  host: `if [ -n "$QUILT_LOCAL_NODE" ]; then [ "$(${NODE_HASH})" = "$1" ]; else ${SHA256SUM}; fi`,
};

/** The ssh provider sets the variable, because all hosts of a request share one script. */
const HOST_NAME_FLAG = ` \${QUILT_NODE_NAME:+--label "name=$QUILT_NODE_NAME"}`;

/** Returns shell commands that write the ticket and download bundle.tar.gz with the expected hash, or exit. */
const downloadSteps = (
  { ticket, bundleUrls, spread, keepsProgram }: DownloadBoot,
  platform: Platform,
): string => `printf '%s\\n' ${shellQuote(ticket)} >ticket

fetch() {
  if command -v curl >/dev/null; then curl --silent --show-error --fail --location --connect-timeout 10 --max-time ${FETCH_S_MAX} --continue-at - --output "$2" "$1"
  ${FETCH_WITHOUT_CURL[platform]}; fi
}
# The shell would run the trap for SIGTERM only after a command in the foreground has ended.
interruptibly() { "$@" & wait "$!"; }
size() { if [ -f bundle.tar.gz ]; then wc -c <bundle.tar.gz; else echo 0; fi; }
isFetched=no${keepsProgram ? RESTORE_STEPS : ''}${spread === undefined ? '' : peerDownloadSteps(spread)}
round=1
while [ "$isFetched" = no ] && [ "$round" -le ${FETCH_ROUNDS} ]; do
  for url in ${bundleUrls.map(shellQuote).join(' ')}; do
    before=$(size)
    interruptibly fetch "$url" bundle.tar.gz; code=$?
    [ "$code" != 127 ] || exit 1
    if hasHash "$wanted" bundle.tar.gz; then isFetched=yes; break; fi
    log "round $round: no bundle from \${url%%\\?*} (code $code)"
    # Keep a partial download for the next attempt, unless it is complete but corrupt or has stopped growing.
    if [ "$code" = 0 ] || [ "$(size)" = "$before" ]; then rm -f bundle.tar.gz; fi
  done
  [ "$isFetched" = yes ] || interruptibly sleep ${FETCH_PAUSE_S}
  round=$((round + 1))
done
if [ "$isFetched" = no ]; then log 'no source had the bundle with the hash of this run'; exit 1; fi`;

const uploadSteps = (committee: CommitteeBoot): string => `${receiveSteps(committee)}
hasHash "$wanted" bundle.tar.gz || { log 'the uploaded bundle does not have the hash of this run'; exit 1; }`;

/** Returns shell commands that run after the bundle is extracted. They may set $announce to arguments for `join`. */
function beforeJoinSteps(init: BootInit): string {
  if ('committee' in init) return mirrorSteps(init.committee);
  return `${init.keepsProgram ? KEEP_STEPS : ''}rm -f bundle.tar.gz\nannounce=\n`;
}

/** The certificate authorities of the launching machine, in the bundle. */
export const EXTRA_CAS_FILE = 'cas/launcher.pem';

/** Both variables only add to what the machine trusts. k6 reads the second. */
const TRUST_STEPS = `if [ -f ${EXTRA_CAS_FILE} ]; then
  [ ! -r "$NODE_EXTRA_CA_CERTS" ] || cat "$NODE_EXTRA_CA_CERTS" >>${EXTRA_CAS_FILE}
  export NODE_EXTRA_CA_CERTS="$folder/${EXTRA_CAS_FILE}" SSL_CERT_DIR="$folder/cas:\${SSL_CERT_DIR:-/etc/ssl/certs}"
fi`;

/** The bundle has no libatomic if the launcher had none for this platform, as on a Mac. */
const INSTALL_LIBATOMIC = `if ./runtime/node --version 2>&1 | grep -q libatomic; then
  log 'installing libatomic'
  if command -v dnf >/dev/null; then timeout 180 dnf install -qy libatomic
  else timeout 60 apt-get update -q; timeout 180 apt-get install -qy -o DPkg::Lock::Timeout=120 libatomic1; fi
fi
`;

const POWER_OFF = 'log "exit code $code: powering off"; sync; poweroff || shutdown -P now || systemctl poweroff --force';
/** On a host, `poweroff` is the provider's mock, which ends only the instance's processes. */
const END_PROCESSES = 'log "exit code $code: ending the processes of this run"; poweroff';
const LEAVE_TO_PROVIDER = 'log "exit code $code: the launcher or the provider deletes this instance"; sync';

/**
 * Writes to the serial console, which the provider shows even if login is impossible. The write has a timeout because
 * it can block when the console has no reader.
 */
const WRITE_TO_CONSOLE = `[ ! -w /dev/console ] || printf '%s\\n' "$*" | timeout 5 sed 's/^/quilt-swarm: /' >/dev/console`;
const LOG_TAIL_LINES = 8;

/** A container logs to its standard output, from which Kubernetes takes the reason for a failure. */
const CONTAINER_PROLOGUE = `mkdir -p "$folder" && cd "$folder" || exit 1
folder=$PWD
log() { echo "$*"; }`;

/** Returns shell commands that enter the folder, define `log` and arrange the shutdown. Only cloud instances write to the console. */
const machinePrologue = (
  { isDeletedByProvider }: BootInit,
  isCloudInstance: boolean,
): string => `mkdir -p "$folder" && cd "$folder" || { poweroff; exit 1; }
folder=$PWD
exec >>"$folder/boot.log" 2>&1
toConsole() { ${isCloudInstance ? WRITE_TO_CONSOLE : ':'}; }
log() { line="$(date -u +%FT%TZ) $*"; echo "$line"; toConsole "$line"; }
# Shuts the instance down however this script ends: success, failure or signal.
leave() { code=$?; trap - EXIT; [ "$code" = 0 ] || toConsole "$(tail -n ${LOG_TAIL_LINES} "$folder/boot.log")"; ${isDeletedByProvider ? LEAVE_TO_PROVIDER : isCloudInstance ? POWER_OFF : END_PROCESSES}; exit "$code"; }
trap leave EXIT`;

/** Returns the script from after the kill timer until shutdown. */
function bootSteps(init: BootInit, platform: Platform): string {
  const { bundleSha256, labels, joinFlags, environment = {}, folder } = init;
  const assignments = Object.entries(environment).map(([name, value]) => `${name}=${shellQuote(value)} `);
  const flags = [...Object.entries(labels).flatMap(([name, value]) => ['--label', `${name}=${value}`]), ...joinFlags];
  return `umask 077
folder=${shellQuote(folder)}
${platform === 'container' ? CONTAINER_PROLOGUE : machinePrologue(init, platform === 'instance')}
trap 'exit 143' TERM INT HUP
wanted=${shellQuote(bundleSha256)}
hasHash() { [ -f "$2" ] && ${CHECK_HASH[platform]}; }
${'committee' in init ? uploadSteps(init.committee) : downloadSteps(init, platform)}
log 'bundle downloaded and verified'
${platform === 'container' ? PYTHON_EXTRACT : 'tar -xzf bundle.tar.gz'} || { log 'cannot extract the bundle'; exit 1; }
ulimit -n 1048576 2>/dev/null || ulimit -n "$(ulimit -H -n)"
${TRUST_STEPS}
${platform === 'instance' ? INSTALL_LIBATOMIC : ''}${beforeJoinSteps(init)}log 'joining'
${assignments.join('')}./runtime/node dist/quilt-swarm.mjs join @ticket --data "$folder/data" ${flags.map(shellQuote).join(' ')} $announce${platform === 'host' ? HOST_NAME_FLAG : ''} &
node=$!
trap 'kill -TERM "$node"; wait "$node"; exit 143' TERM INT HUP
wait "$node"
exit "$?"
`;
}

/** Returns the same steps as a single script, for hosts without cloud-init (the local and ssh providers). */
export const bootScript = (init: BootInit): string =>
  `#!/bin/sh\n${killTimer(String(killDelayS(init)), init.folder)}\n${bootSteps(init, 'host')}`;

/** Returns the steps as the command of a container, which needs no kill timer because its orchestrator enforces the deadline. */
export const containerScript = (init: BootInit): string => `#!/bin/sh\n${bootSteps(init, 'container')}`;

/**
 * Renders `#cloud-config` user data. The kill timer is in `bootcmd`, which cloud-init runs first, long before the boot
 * completes. `runcmd` runs the script, on the first boot only. Fails with QUILT_USER_DATA_SIZE if the text exceeds the
 * provider's limit, or QUILT_BOOT if a value is invalid.
 */
export function renderUserData(init: BootInit, userDataBytesMax: number): Result<string> {
  const problem = validateBootInit(init);
  if (problem !== null) return fail({ code: 'QUILT_BOOT', message: problem });
  const { folder, isDeletedByProvider = false } = init;
  const scriptPath = `${folder}/boot.sh`;
  const script = { path: scriptPath, owner: 'root:root', permissions: '0700', content: `#!/bin/sh\n${bootSteps(init, 'instance')}` };
  const unit = { path: `/etc/systemd/system/${REBOOT_UNIT}`, content: rebootUnit(folder) };
  const config = {
    bootcmd: [['sh', '-c', bootCommand(killDelayS(init), folder)]],
    write_files: isDeletedByProvider ? [script] : [script, unit],
    runcmd: [...(isDeletedByProvider ? [] : [['systemctl', '--quiet', 'enable', REBOOT_UNIT]]), ['sh', scriptPath]],
  };
  const text = `#cloud-config\n${JSON.stringify(config, null, 1)}\n`;
  const sizeBytes = Buffer.byteLength(text);
  if (sizeBytes <= userDataBytesMax) return ok(text);
  const message = `the user data is ${sizeBytes} bytes, but the provider allows at most ${userDataBytesMax}`;
  return fail({ code: 'QUILT_USER_DATA_SIZE', message, hint: 'use fewer labels, fewer seeds in the ticket, or fewer bundle URLs' });
}

function validateBootInit(init: BootInit): string | null {
  const { bundleSha256, killAfterS, folder } = init;
  const { bundleUrls = [], spread }: Partial<DownloadBoot> = init;
  if (!Number.isSafeInteger(killAfterS) || killAfterS < 1) return `invalid kill timer: ${killAfterS} s`;
  const hashes = [bundleSha256, ...(spread === undefined ? [] : [spread.scriptSha256, spread.blocksSha256])];
  const invalidHash = hashes.find((hash) => !/^[0-9a-f]{64}$/.test(hash));
  if (invalidHash !== undefined) return `'${invalidHash}' is not a SHA-256 hash`;
  if (bundleUrls.length === 0 && !('committee' in init)) return 'no bundle URL was given';
  const invalidUrl = [...bundleUrls, ...(spread === undefined ? [] : [spread.url])].find((url) => !/^https?:\/\/\S+$/.test(url));
  if (invalidUrl !== undefined) return `'${invalidUrl}' is not an http(s) URL`;
  return folder.startsWith('/') ? null : `'${folder}' is not an absolute path`;
}
