// Makes a checkout ready to run: installs if the installed packages differ from the lock file, and builds if a source
// was changed, added or removed. It needs only Node.js and npm, because it runs before anything is installed. npm also
// runs it as `prepare`, after every `npm install` and when Synod is installed from a git URL.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const LOCK = ".prepare.lock";
const FRESH = ".dist-new";
const STAMP = "dist/.built";
const WAIT_MS = 600_000;
const COMPILER = "node_modules/typescript/bin/tsc";
/** Set for the npm that this script starts. Its `prepare` has nothing to do, because this script builds afterwards. */
const STARTED_HERE = "PREPARE_TREE_INSTALLS";

process.chdir(dirname(dirname(fileURLToPath(import.meta.url))));

function run(command, args, options = {}) {
  const { status, error } = spawnSync(command, args, { ...options, stdio: ["ignore", "inherit", "inherit"] });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

function readJson(path) {
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : null;
}

/**
 * Removes from package-lock.json what depends on who ran npm: the address of their registry, and `libc`, which npm 10
 * removes and npm 11 adds. So `npm install` leaves a clone unchanged, whatever registry and version are used.
 */
function keepLockPortable() {
  const lock = readJson("package-lock.json");
  const before = JSON.stringify(lock);
  for (const entry of Object.values(lock.packages)) {
    delete entry.libc;
    if (entry.resolved?.startsWith("http")) delete entry.resolved;
  }
  if (JSON.stringify(lock) !== before)
    writeFileSync("package-lock.json", `${JSON.stringify(lock, null, 2)}\n`);
}

/** Whether package-lock.json was made from the current dependencies in package.json. */
function isLockCurrent() {
  const asked = readJson("package.json");
  const locked = readJson("package-lock.json").packages[""];
  return ["dependencies", "devDependencies", "optionalDependencies"].every(
    (group) => JSON.stringify(asked[group]) === JSON.stringify(locked[group]),
  );
}

/**
 * Whether every package in the lock file is installed in the right version. Those for other platforms may be missing.
 */
function isInstalled() {
  const installed = readJson("node_modules/.package-lock.json");
  if (installed === null || !isLockCurrent()) return false;
  const { "": root, ...packages } = readJson("package-lock.json").packages;
  const asked = Object.keys(root.optionalDependencies ?? {}).map((name) => `node_modules/${name}`);
  return Object.entries(packages).every(([path, { version, optional, os, cpu }]) => {
    const found = installed.packages[path];
    const isForOthers = os?.includes(process.platform) === false || cpu?.includes(process.arch) === false;
    if (found === undefined) return optional === true && (isForOthers || !asked.includes(path));
    return found.version === version && existsSync(path); // npm's list may name what has since been deleted
  });
}

/**
 * Installs what the lock file says. (`npm ci` would first delete everything, including what a running server still
 * loads.)
 */
function install() {
  const options = ["--include=dev", "--no-audit", "--no-fund"];
  if (isLockCurrent()) options.push("--no-save"); // leaves the lock alone
  // On Windows, npm is a batch file, which only a shell can run.
  run(`npm install ${options.join(" ")}`, [], { shell: true, env: { ...process.env, [STARTED_HERE]: "1" } });
  keepLockPortable();
}

/** A hash of the name, size and time of every file that goes into the build. */
function fingerprint() {
  const files = ["tsconfig.json", "package.json", "package-lock.json", "docs/internals/protocol.md"].filter(
    existsSync,
  );
  for (const folder of ["scripts", "src", "test", "verify", "bench", "examples"]) {
    if (!existsSync(folder)) continue;
    for (const name of readdirSync(folder, { recursive: true })) files.push(join(folder, String(name)));
  }
  const hash = createHash("sha256");
  for (const file of files.sort()) {
    const { size, mtimeMs } = statSync(file);
    hash.update(`${file} ${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex");
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === "EPERM";
  }
}

function pause() {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
}

/** Returns 0 if there is no lock, or if it is just being written. */
function lockHolder() {
  try {
    return Number(readFileSync(LOCK, "utf8"));
  } catch (error) {
    if (error.code === "ENOENT") return 0;
    throw error;
  }
}

/** Only one process at a time may work on a checkout. The lock of a process that has died is taken over. */
function lock() {
  const deadline = Date.now() + WAIT_MS;
  let told = false;
  let takenOver = false;
  for (;;) {
    try {
      writeFileSync(LOCK, `${process.pid}\n`, { flag: "wx" });
      if (takenOver) pause(); // another may have found the same dead holder, and remove this lock with it
      if (lockHolder() === process.pid) {
        process.on("exit", () => rmSync(LOCK, { force: true }));
        return;
      }
    } catch (error) {
      if (error.code !== "EEXIST") throw error;
    }
    const holder = lockHolder();
    if (holder > 0 && !isAlive(holder)) {
      rmSync(LOCK, { force: true });
      takenOver = true;
    }
    if (Date.now() > deadline) {
      console.error(`process ${holder} holds ${LOCK} and does not finish: end it, or remove the file`);
      process.exit(1);
    }
    if (!told && holder > 0 && isAlive(holder)) {
      console.error(`waiting for process ${holder}, which installs or builds this checkout`);
      told = true;
    }
    pause();
  }
}

/** Builds beside `dist` and then swaps them, so that a failed build leaves no stamp, and a deleted source no output. */
function build(wanted) {
  console.error("building Synod");
  rmSync(FRESH, { recursive: true, force: true });
  run(process.execPath, [COMPILER, "-p", "tsconfig.json", "--outDir", FRESH]);
  run(process.execPath, ["scripts/bundle-packages.js", FRESH]);
  if (existsSync("src/cli")) {
    run(process.execPath, ["scripts/bundle-program.js", FRESH]);
    run(process.execPath, ["scripts/bundle-commonjs.js", FRESH]);
  }
  if (existsSync("src/playground/page")) run(process.execPath, ["scripts/bundle-page.js", FRESH]);
  writeFileSync(join(FRESH, ".built"), wanted);
  rmSync("dist", { recursive: true, force: true });
  renameSync(FRESH, "dist");
}

const isBuilt = () => existsSync(STAMP) && readFileSync(STAMP, "utf8") === fingerprint();

/** Runs after npm has installed the packages: builds, but never installs. */
function buildAfterInstall() {
  if (process.env[STARTED_HERE] !== undefined || isBuilt()) return;
  if (existsSync(COMPILER)) {
    lock();
    if (!isBuilt()) build(fingerprint());
  } else if (!existsSync("dist")) {
    console.error("Synod is not built: that takes the development dependencies, which npm was told to omit");
  }
}

function installAndBuild() {
  if (isInstalled() && isBuilt()) return;
  lock();
  if (!isInstalled()) install();
  if (!isBuilt()) build(fingerprint());
}

keepLockPortable();
if (process.env.npm_lifecycle_event === "prepare") buildAfterInstall();
else installAndBuild();
