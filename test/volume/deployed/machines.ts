// Three Debian machines with real systemd and Docker, as containers on the network of `Hosts`. They need root.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/checkout.js";
import { childrenOf, type Running, run, start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { HOSTS, type Hosts, withHosts } from "../hosts.js";
import { CACHE } from "../installing.js";

const PACKAGES =
  "systemd,systemd-sysv,dbus,systemd-container,sudo,curl,iproute2,openssl,libstdc++6,procps,cron,rsync,docker.io";
const CGROUPS = "/sys/fs/cgroup";
/** systemd and Docker manage the groups beneath the machine's own: in one hierarchy, or in one for each controller. */
const HIERARCHIES = existsSync(join(CGROUPS, "cgroup.procs"))
  ? [CGROUPS]
  : readdirSync(CGROUPS, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => join(CGROUPS, name));
/**
 * The container's own systemd-nspawn is used, because installing one would upgrade this machine's systemd. Docker sets
 * up its own network, uses key rings, and cannot put its layers on an overlay.
 */
const BOOT = `
  for group in $GROUPS_TO_JOIN; do
    mkdir -p $group
    case $group in */cpuset/*) for name in cpus mems; do cat $group/../cpuset.$name >$group/cpuset.$name; done; esac
    echo $$ >$group/cgroup.procs
  done
  libraries=$BASE/usr/lib/x86_64-linux-gnu
  export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network LD_LIBRARY_PATH=$libraries:$libraries/systemd
  exec $BASE/usr/bin/systemd-nspawn --boot --quiet --register=no --keep-unit --console=passive --capability=all \\
    --resolv-conf=off --link-journal=no --system-call-filter="add_key keyctl bpf" \\
    --bind=/dev/fuse --bind="$SHARED:/mnt" --bind="$0/docker:/var/lib/docker" --directory="$0/root"`;
/** systemd-nspawn gives the machine its groups of the controllers read-only. The addresses are for documentation. */
const DOCKER_SETTINGS = `[Service]
ExecStartPre=find ${CGROUPS} -maxdepth 1 -type d -exec mount -o remount,bind,rw {} \\;
Environment="DOCKER_OPTS=--default-address-pool base=203.0.113.0/24,size=28"
`;

/** Resolves with the root of a small Debian system, which is built once for a checkout and a list of packages. */
export async function debianRoot(): Promise<string> {
  const root = join(CACHE, `debian-${createHash("sha256").update(PACKAGES).digest("hex").slice(0, 8)}`);
  if (existsSync(root)) return root;
  rmSync(`${root}.part`, { recursive: true, force: true });
  mkdirSync(CACHE, { recursive: true });
  await start("debootstrap", [
    "--variant=minbase",
    `--include=${PACKAGES}`,
    "bookworm",
    `${root}.part`,
  ]).succeeded();
  renameSync(`${root}.part`, root);
  return root;
}

let built: Promise<string> | undefined;

/** Resolves with a folder that has the files of a release. */
export function release(): Promise<string> {
  built ??= (async () => {
    if (process.env.TEST_RELEASE_DIR !== undefined) return process.env.TEST_RELEASE_DIR;
    const folder = scratchFolder();
    await start(process.execPath, [join(ROOT, "scripts/release.js"), folder]).succeeded();
    return folder;
  })();
  return built;
}

export class Machines {
  readonly hosts: Hosts;
  /** All machines have it as `/mnt`. */
  readonly shared = scratchFolder();
  readonly #base: string;
  readonly #containers = new Map<number, Running>();

  constructor(hosts: Hosts, base: string) {
    this.hosts = hosts;
    this.#base = base;
  }

  /** What a machine writes goes to its own layer on top of the base, which lasts through its reboots. */
  async prepare(host: number): Promise<void> {
    const layers = `lowerdir=${this.#base},upperdir=$0/upper,workdir=$0/work`;
    const script = `mkdir -p $0/{upper,work,root,docker}; mount -t tmpfs tmpfs /run; mount -t overlay overlay -o ${layers} $0/root
      echo machine${host} >$0/root/etc/hostname; cp /etc/hosts $0/root/etc; : >$0/root/etc/machine-id
      install -D -m 644 <(echo "$1") $0/root/etc/systemd/system/docker.service.d/nested.conf`;
    await start(
      "nsenter",
      this.hosts.on(host, "bash", "-ec", script, this.#folderOf(host), DOCKER_SETTINGS),
    ).succeeded();
  }

  async boot(host: number): Promise<void> {
    const env = { BASE: this.#base, SHARED: this.shared, GROUPS_TO_JOIN: this.#groupsOf(host).join(" ") };
    // In this way the machine ends with the test, however that ends.
    const bound = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];
    const container = start(
      "nsenter",
      this.hosts.on(
        host,
        "setpriv",
        "--pdeathsig",
        "KILL",
        ...bound,
        "sh",
        "-ec",
        BOOT,
        this.#folderOf(host),
      ),
      { env },
    );
    this.#containers.set(host, container);
    await until(
      async () =>
        this.#initOf(host) !== undefined &&
        (await this.attempt(host, "systemctl is-active basic.target")).status === 0,
      () => container.output,
    );
  }

  /** In order, as `reboot` does. */
  async shutDown(host: number): Promise<void> {
    await this.attempt(host, "systemctl poweroff");
    await this.#containers.get(host)!.ended;
    this.#removeGroups(host);
  }

  /** All its processes die at once. */
  async cutPower(host: number): Promise<void> {
    const init = this.#initOf(host);
    if (init !== undefined) process.kill(init, "SIGKILL");
    await this.#containers.get(host)?.ended;
    this.#removeGroups(host);
  }

  /** Runs a script of bash as root in its home. The manual's addresses become those of these machines. */
  attempt(host: number, script: string): ReturnType<typeof run> {
    const own = script.replace(/\b10\.0\.0\.([123])\b/g, (_, n) => this.hosts.address(Number(n)));
    const environment = ["env", "-i", "HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin"];
    return run("nsenter", [
      "--all",
      "--target",
      String(this.#initOf(host)),
      ...environment,
      "bash",
      "-lec",
      `cd; ${own}`,
    ]);
  }

  /** Resolves with the output. The script must succeed. */
  async shell(host: number, script: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(host, script);
    assert.equal(status, 0, `${script}\n${stdout}${stderr}\n${status === 0 ? "" : await this.journal(host)}`);
    return stdout;
  }

  onAll(script: string): Promise<string[]> {
    return Promise.all(HOSTS.map((host) => this.shell(host, script)));
  }

  async journal(host: number): Promise<string> {
    return (await this.attempt(host, "journalctl --no-pager --lines 40 --output cat")).stdout;
  }

  /** A failure shows the end of each journal. */
  until<T>(probe: () => T | Promise<T>): ReturnType<typeof until<T>> {
    return until(probe, undefined, { timeoutMs: 120_000, everyMs: 300 }).catch(async (cause: unknown) => {
      const journals = await Promise.all(HOSTS.map((host) => this.journal(host)));
      throw new Error(`${probe} has not come true:\n${journals.join("\n")}`, { cause });
    });
  }

  #initOf(host: number): number | undefined {
    const container = this.#containers.get(host);
    if (!container?.isRunning) return undefined;
    return childrenOf(container.pid)
      .flatMap(childrenOf)
      .find((pid) => existsSync(`/proc/${pid}/root/run/systemd/private`));
  }

  #folderOf(host: number): string {
    return join(this.hosts.folder, `machine-${host}`);
  }

  #groupsOf(host: number): string[] {
    return HIERARCHIES.map((hierarchy) => join(hierarchy, `synod-test-${process.pid}-${host}`));
  }

  #removeGroups(host: number): void {
    const remove = (group: string): void => {
      for (const entry of readdirSync(group, { withFileTypes: true }))
        if (entry.isDirectory()) remove(join(group, entry.name));
      rmdirSync(group);
    };
    for (const group of this.#groupsOf(host)) if (existsSync(group)) remove(group);
  }
}

/** Each has the release archive installed by the commands `install`. */
export async function withMachines(
  install: string,
  use: (machines: Machines) => Promise<void>,
): Promise<void> {
  const [base, files] = await Promise.all([debianRoot(), release()]);
  await withHosts({ script: "" }, async (hosts) => {
    const machines = new Machines(hosts, base);
    try {
      await start("cp", ["-r", files, join(machines.shared, "release")]).succeeded();
      await Promise.all(HOSTS.map((host) => machines.prepare(host).then(() => machines.boot(host))));
      await machines.onAll(`cd /mnt/release\n${install}`);
      await use(machines);
    } finally {
      await Promise.all(HOSTS.map((host) => machines.cutPower(host)));
    }
  });
}
