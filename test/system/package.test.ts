// The result of `npm pack`: its contents, and that it works from TypeScript in an empty project, with the examples from
// the documentation.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { before, describe, test } from "node:test";
import { CertificateFolder } from "../../src/transport/tls/certificates-for-tests.js";
import { ROOT } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { freePort, freePorts } from "../support/free-port.js";
import { type Running, start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { pack, QUIETLY, run } from "./packing.js";

test("npm ci accepts the committed lock file on any platform, without asking a registry", () => {
  const lock = readFileSync(join(ROOT, "package-lock.json"), "utf8");
  assert.doesNotMatch(lock, /"(?:resolved|libc)":/, "`npm run build` takes these out");
  const folder = scratchFolder();
  for (const name of ["package.json", "package-lock.json"]) cpSync(join(ROOT, name), join(folder, name));
  const offline = ["ci", "--dry-run", "--ignore-scripts", "--offline", "--cache", join(folder, "cache")];
  for (const [os, cpu] of [
    ["linux", "x64"],
    ["linux", "arm64"],
    ["darwin", "arm64"],
    ["win32", "x64"],
  ]) {
    assert.match(run(folder, "npm", ...offline, `--os=${os}`, `--cpu=${cpu}`), /added \d+ packages/);
  }
});

describe("npm pack", () => {
  const project = scratchFolder();
  let files: string[] = [];
  const tsc = (...args: string[]): string =>
    run(project, process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), ...args);

  before(() => {
    const { filename, paths } = pack(project);
    files = paths;
    const install = blocksOf("docs/install.md", "sh", "## Install").find((block) => /^npm init/.test(block))!;
    assert.ok(install.includes(` ../synod/${filename}\n`));
    const commands = install.replace("../synod/", `--omit=optional ${QUIETLY.join(" ")} ./`);
    // The quick starts need the command on the path.
    const found = run(project, "sh", "-ec", `${commands}command -v synod`);
    assert.ok(found.endsWith("/node_modules/.bin/synod\n"), found);
  });

  test("contains the program, the library and its documents, and nothing else", () => {
    const needed = [
      "bin/synod.js",
      "dist/program/index.js",
      "dist/program/index.d.ts",
      "README.md",
      "LICENSE",
    ];
    for (const path of [...needed, "dist/program/playground.html"]) assert.ok(files.includes(path), path);
    const allowed =
      /^(?:(?:bin|deploy|docs|examples)\/|dist\/(?:cjs|program|src\/packages)\/|package\.json$|(?:README|CHANGELOG|SECURITY)\.md$|LICENSE$)/;
    const odd = files.filter(
      (path) => !allowed.test(path) || /^dist\/.*(?:\.test\.|-contract\.|-for-tests\.|\.built$)/.test(path),
    );
    assert.deepEqual(odd, []);
  });

  test("contains every page of the manual that its code cites", () => {
    const cited = files
      .filter((path) => /^dist\/(?!src\/packages).*\.(?:js|ts)$/.test(path))
      .flatMap((path) => readFileSync(join(ROOT, path), "utf8").match(/(?<![\w/])docs\/[\w/-]+\.md/g) ?? []);
    assert.ok(cited.includes("docs/undo.md"));
    assert.deepEqual(
      cited.filter((page) => !files.includes(page)),
      [],
    );
  });

  test("adds no other package to a program that embeds it, and lacks no file of its own", () => {
    const installed = readdirSync(join(project, "node_modules")).filter((name) => !name.startsWith("."));
    assert.deepEqual(installed, ["synod"]);
    for (const path of files.filter((name) => name.endsWith(".js"))) {
      const text = readFileSync(join(project, "node_modules/synod", path), "utf8");
      for (const reference of [
        /^(?:import|export) (?:[\w$*{},\s]*? from )?"(\.[^"]*)"/gm,
        /\bnew URL\("([^"]*)", import\.meta\.url\)/g,
        /^\/\/# sourceMappingURL=(.*)/gm,
      ]) {
        for (const [, named] of text.matchAll(reference))
          assert.ok(files.includes(join(dirname(path), named!)), `${path} names ${named}`);
      }
    }
  });

  test("a running program can load its other parts after another build, because their names stay the same", () => {
    const parts = files.filter((path) => /^dist\/program\/.*\.js$/.test(path));
    const texts = parts.map((path) => readFileSync(join(ROOT, path), "utf8"));
    const loaded = texts.flatMap((text) => text.match(/(?<=\bimport\("\.\.?\/)[^"]*/g) ?? []);
    assert.ok(loaded.includes("json.js"), String(loaded));
    for (const name of loaded) assert.doesNotMatch(name, /-[0-9A-Z]{8}\.js$/);
  });

  test("includes the licence of every bundled package", () => {
    const licences = readFileSync(join(project, "node_modules/synod/dist/src/packages/LICENSES.txt"), "utf8");
    const bundles = files.filter((path) => /^dist\/src\/packages\/.*\.js$/.test(path));
    const names = bundles.flatMap((path) => {
      const text = readFileSync(join(project, "node_modules/synod", path), "utf8");
      return [...text.matchAll(/^\s*(?:\/\/ |")(?:\.\.\/)*node_modules\/((?:@[^/]+\/)?[^/]+)\//gm)].map(
        ([, name]) => name!,
      );
    });
    assert.ok(names.includes("commander"));
    for (const holder of ["The Emscripten Authors", "Rich Felker"])
      assert.ok(licences.includes(holder), holder);
    for (const name of new Set(names)) assert.match(licences, new RegExp(`(?:^|, )${name} \\d.*:$`, "m"));
  });

  test("the declarations of every export compile without those of Node.js", () => {
    const { exports } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { exports: object };
    // Drizzle's own declarations need Node.js. `drizzle.test.ts` compiles a program with them.
    const paths = Object.keys(exports).filter((path) => !path.endsWith(".json") && path !== "./drizzle");
    const imports = paths.map((path, i) => `export * as e${i} from "${path.replace(".", "synod")}";\n`);
    assert.equal(imports.length, 7);
    writeFileSync(join(project, "every-export.ts"), imports.join(""));
    const settings = [
      "--strict",
      "--noEmit",
      "--skipLibCheck",
      "false",
      "--target",
      "es2022",
      "--lib",
      "es2022",
    ];
    assert.equal(tsc(...settings, "--module", "nodenext", "every-export.ts"), "");
    writeFileSync(join(project, "every-export.cts"), imports.join(""));
    assert.equal(tsc(...settings, "--module", "node16", "every-export.cts"), "");
    assert.equal(
      tsc(...settings, "--module", "esnext", "--moduleResolution", "bundler", "every-export.ts"),
      "",
    );
  });

  test("the types refuse options that do not exist", () => {
    const program = [
      'import { createReplica, jsonMachine } from "synod";',
      'import { simulate } from "synod/testing";',
      "const machine = jsonMachine({ initial: {}, apply: () => 1, query: () => 1 });",
      'const replica = createReplica({ id: 1, members: { 1: "a:1" }, dataDir: "d", machine, electionMS: 9 });',
      "await replica.ready({ signl: undefined });",
      "await simulate({ machine: () => machine, invariant: (state) => state.totl > 0 });",
    ];
    writeFileSync(join(project, "misspelled.ts"), program.join("\n"));
    const compiling = () =>
      tsc("--strict", "--noEmit", "--target", "es2022", "--module", "nodenext", "misspelled.ts");
    assert.throws(compiling, ({ stdout }: { stdout: string }) => {
      const found = [...stdout.matchAll(/\(\d+,\d+\): error .*'(\w+)' does not exist/g)];
      assert.deepEqual(
        found.map(([, name]) => name),
        ["electionMS", "signl", "totl"],
      );
      return true;
    });
  });

  test("the program prints its version", () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { version: string };
    for (const word of ["version", "--version"]) {
      const said = run(project, process.execPath, "node_modules/synod/bin/synod.js", word);
      assert.ok(said.includes(version), said);
    }
    assert.ok(readdirSync(join(project, "node_modules/.bin")).includes("synod"));
  });

  test("the commands that the libraries' guides use need no store package", () => {
    const program = join(project, "node_modules/synod/bin/synod.js");
    for (const command of ["snapshot save", "snapshot extract", "check", "status"])
      assert.match(run(project, process.execPath, program, ...command.split(" "), "--help"), /Usage/);
  });

  test("a server without the store package says how to install it", async () => {
    const program = join(project, "node_modules/synod/bin/synod.js");
    const port = await freePorts([0, 1]);
    const client = `http://127.0.0.1:${port}`;
    const peer = `http://127.0.0.1:${port + 1}`;
    const urls = [
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    const { status, stderr } = spawnSync(process.execPath, [program, "serve", ...urls], {
      cwd: project,
      encoding: "utf8",
    });
    assert.equal(status, 1, stderr);
    assert.match(JSON.parse(stderr).msg, /^this command needs the package lmdb, .*--omit=optional/);
  });

  /** Compiles the programs of a document without running them. */
  function compile(programs: ReadonlyMap<string, string>): void {
    for (const [name, text] of programs) writeFileSync(join(project, name), text);
    const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
    const settings = ["--strict", "--module", "nodenext", "--target", "es2022", "--outDir", "out", ...types];
    assert.equal(tsc(...settings, "--rewriteRelativeImportExtensions", ...programs.keys()), "");
  }

  test("the example of README and synod/paxos type-check without our settings, and run", async () => {
    const example = programsOf("README.md").get("example.ts")!;
    assert.ok(example.includes("127.0.0.1:7001"));
    const protocol = 'import * as paxos from "synod/paxos";\nconsole.log(paxos);\n';
    const port = await freePort();
    compile(
      new Map([
        ["example.ts", example.replace("127.0.0.1:7001", `127.0.0.1:${port}`)],
        ["paxos.ts", protocol],
      ]),
    );
    assert.equal(run(project, process.execPath, "out/example.js"), "2\n2\n");
    const printed = run(project, process.execPath, "out/paxos.js");
    for (const name of ["Paxos", "MemoryLog", "Proposer", "Acceptor", "Learner"])
      assert.match(printed, new RegExp(`\\b${name}:`));
  });

  test("the guides to a state machine can be followed: three processes, the tests of the machine, TLS", async (t) => {
    const guides = [
      "state-machines/quick-start",
      "state-machines/guide",
      "state-machines/versions",
      "state-machines/testing",
      "backups",
      "state-machines/custom-parts",
    ].map((name) => `docs/${name}.md`);
    const programs = new Map(guides.flatMap((guide) => [...programsOf(guide)]));
    const port = await freePorts([1, 2, 3, 4]);
    const onFreePorts = (name: string) =>
      programs.get(name)!.replaceAll(/:700(\d)/g, (_, id) => `:${port + Number(id)}`);
    const replica = onFreePorts("replica.ts");
    const commands = guides
      .flatMap((guide) => blocksOf(guide, "sh"))
      .join("")
      .split("\n");
    const ids = commands.flatMap((line) => /^node replica\.ts (\d)$/.exec(line)?.[1] ?? []);
    assert.deepEqual(ids, ["1", "2", "3"]);
    const startAll = (): Running[] =>
      ids.map((id) => start(process.execPath, ["out/replica.js", id], { cwd: project }));
    /** Each process adds 1 and prints the total. Returns these totals. */
    const totalsOf = async (replicas: readonly Running[]): Promise<number[]> => {
      const lines = await Promise.all(replicas.map((each) => each.line("added 1, total: ")));
      await Promise.all(replicas.map((each) => each.line("read: ")));
      for (const each of replicas) each.process.kill("SIGINT");
      for (const each of replicas) await each.succeeded();
      return lines.map((line) => Number(line.split(": ")[1])).sort((a, b) => a - b);
    };

    compile(new Map([...programs, ["replica.ts", replica], ["worker.ts", onFreePorts("worker.ts")]]));
    assert.deepEqual(await totalsOf(startAll()), [1, 2, 3]);
    assert.equal(run(project, process.execPath, "out/worker.js"), "working on: say hello\n");
    assert.ok(commands.includes("node --test"));
    const tests = [...programs.keys()].filter((name) => name.endsWith(".test.ts"));
    assert.deepEqual(tests, ["counter.test.ts", "upgrade.test.ts", "contract.test.ts"]);
    const compiled = tests.map((name) => `out/${name.replace(".ts", ".js")}`);
    const tested = run(project, process.execPath, "--test", "--test-reporter=tap", ...compiled);
    assert.match(tested, /# fail 0\n/);

    const [tls] = blocksOf("docs/library/security.md", "ts", "## TLS between replicas");
    const folder = await CertificateFolder.make(t);
    const { cert, key } = await folder.issue();
    for (const [name, text] of Object.entries({
      "ca.crt": folder.ca.cert,
      "member.crt": cert,
      "member.key": key,
    }))
      writeFileSync(join(project, name), text);
    const encrypted = replica.replace("  machine: counter,\n", (line) => line + tls!);
    assert.ok(encrypted.includes("tls: {"));
    compile(new Map([["replica.ts", encrypted]]));
    assert.deepEqual(await totalsOf(startAll()), [4, 5, 6]);
  });
});
