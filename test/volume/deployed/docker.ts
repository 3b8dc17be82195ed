// The Dockerfiles and the recipes for Docker under a real engine and real systemd, by the commands of the manual.
import assert from "node:assert/strict";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { blocksOf } from "../../support/document-examples.js";
import { start } from "../../support/process.js";
import { HOSTS } from "../hosts.js";
import {
  APP_UID,
  applicationOf,
  ask,
  GUIDE,
  guide,
  INSTALL,
  otherThan,
  settle,
  startAll,
  stepsOf,
  Uploads,
  writing,
} from "./following.js";
import { type Machines, withMachines } from "./machines.js";

/** No image can be pulled, so the machine's own Debian takes the name of our default base. */
const BASE = "debian:bookworm-slim";
const IMPORT_BASE = `tar -c -C / --exclude='docker*' --exclude='containerd*' --exclude=usr/share --exclude=usr/local --exclude='tmp/*' \\
  bin sbin lib lib64 usr etc tmp | docker import - ${BASE}`;

/** `instructions` end its Dockerfile. */
const buildApplication = (release: number, instructions: string) => `
mkdir -p image; cd image; cp -u /opt/synod/lib/node/bin/node .
${writing("app.js", applicationOf(release))}
${writing(
  "Dockerfile",
  `FROM ${BASE}
  COPY node /usr/local/bin/
  RUN useradd --system --uid ${APP_UID} app
  COPY app.js /srv/app/
  ${instructions}`,
)}
docker build --quiet -t app:${release}.0 .`;

async function prepareDocker(machines: Machines) {
  await start("sh", ["-ec", 'cp "$(command -v docker-compose)" "$0"', machines.shared]).succeeded();
  await machines.onAll(`install -D /mnt/docker-compose /usr/local/lib/docker/cli-plugins/docker-compose
    systemctl start docker; ${IMPORT_BASE}`);
}

function untilHealthy(machines: Machines, host: number, container: string) {
  const health = `docker inspect --format {{.State.Health.Status}} ${container}`;
  return machines.until(async () => (await machines.attempt(host, health)).stdout === "healthy\n");
}

const OLD_COMPOSE_FILE = `services:
  web:
    image: app:1.0
    restart: unless-stopped
    volumes: ["data:/data"]
    ports: ["3000:3000"]
volumes:
  data:`;
const OVERRIDE_FILE = `services:
  web:
    volumes: ["/mnt/heartbeats:/heartbeats", "/etc/localtime:/etc/localtime:ro", "/var/run/docker.sock:/engine"]
    tmpfs: ["/tmp"]
    labels: ["synod.unreplicated=/cache,/heartbeats"]`;

test("an existing Compose file moves in, and runs one container at a time", { timeout: 1_200_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = new Uploads(machines, ["old.jpg"]);
    const [composeFile = ""] = blocksOf(GUIDE, "yaml", "## With Docker Compose");
    const heartbeats = join(machines.shared, "heartbeats");
    writeFileSync(heartbeats, "");
    chmodSync(heartbeats, 0o666);
    /** The containers in the order in which they have run. One that has run beside another is there several times. */
    const turns = () =>
      readFileSync(heartbeats, "utf8")
        .trimEnd()
        .split("\n")
        .filter((line, i, all) => line !== all[i - 1]);
    const imageOf = (release: number) =>
      buildApplication(
        release,
        `RUN install -d -o app /data
        ENV DATA=/data ADDRESS=0.0.0.0 HEARTBEATS=/heartbeats
        VOLUME /data
        USER app
        CMD ["node", "/srv/app/app.js"]`,
      );
    /** Changes the directory on the owner, and resolves with that. */
    const whileStopped = async (change: string) => {
      const [stopping, , starting] = guide("Deploy a new release");
      await machines.shell(1, stopping!);
      const mounted = await machines.onAll("mountpoint -q /srv/app && echo yes || true");
      const owner = mounted.indexOf("yes\n") + 1;
      await machines.shell(owner, `cd /srv/app; ${change}`);
      await machines.shell(1, starting!);
      return owner;
    };

    await step("move it in", async () => {
      const [importing, configuring] = guide("With Docker Compose");
      await prepareDocker(machines);
      await machines.onAll(imageOf(1));
      await machines.shell(
        1,
        `mkdir /srv/app; cd /srv/app; ${writing("compose.yaml", OLD_COMPOSE_FILE)}
        ${writing("compose.override.yaml", OVERRIDE_FILE)}
        docker compose up --detach
        curl -sf --retry 60 --retry-delay 1 --retry-all-errors -X PUT http://127.0.0.1:3000/old.jpg
        ${writing("compose.yaml", composeFile)}`,
      );
      await machines.shell(1, importing!);
      // Debian 12 has no Buildx.
      await machines.onAll(`${configuring}\necho DOCKER_BUILDKIT=0 >>/etc/synod/run.env`);
      await startAll(machines);
      for (const host of HOSTS) await uploads.add(host, `through-${host}`);
    });

    await step("the supervisor is killed with its keeper, and stays away", async () => {
      const owner = await settle(machines);
      const dropIn = "/run/systemd/system/synod-run.service.d/once.conf";
      await machines.shell(
        owner,
        `printf '[Service]\\nRestart=no\\n' | install -D -m 644 /dev/stdin ${dropIn}; systemctl daemon-reload
        pkill -STOP volume-keeper; systemctl kill --kill-whom=main --signal=KILL synod-run`,
      );
      await uploads.add(otherThan(owner), "after-kill");
      assert.equal(await machines.shell(owner, "docker ps --all --quiet"), "");
      await machines.shell(owner, `rm ${dropIn}; systemctl daemon-reload; systemctl start synod-run`);
    });

    await step("the owner is cut off", async () => {
      const owner = await settle(machines);
      const mend = machines.hosts.isolate(owner);
      await uploads.add(otherThan(owner), "during-partition");
      mend();
    });

    await step("the owner loses power, and its engine starts nothing when it is back", async () => {
      const owner = await settle(machines);
      await machines.cutPower(owner);
      await uploads.add(otherThan(owner), "during-outage");
      await machines.boot(owner);
      await settle(machines);
      assert.equal(await machines.shell(owner, "docker ps --all --quiet; ls -A /srv/app"), "");
    });

    await step("the container dies", async () => {
      const owner = await settle(machines);
      await machines.shell(owner, "docker kill app-web-1");
      await uploads.add(owner, "after-crash");
    });

    await step("a restart of the unit lets the container stop in its own time", async () => {
      const owner = await settle(machines);
      await machines.shell(
        owner,
        "cd /srv/app/data; rm -f stopped; touch slow; cd; systemctl restart synod-run",
      );
      await machines.shell(await settle(machines), "rm /srv/app/data/slow /srv/app/data/stopped");
    });

    await step("a file that would lose data is refused before a container starts", async () => {
      const before = turns().length;
      const refusals = async (change: string, ...reasons: RegExp[]) => {
        const owner = await whileStopped(change);
        await machines.until(async () => {
          const journal = await machines.journal(owner);
          return reasons.every((reason) => reason.test(journal));
        });
        return owner;
      };
      const careless = composeFile
        .replace('"no"', "always")
        .replace('"./data:/data"', '"../outside:/outside", "./link:/linked"');
      await refusals(
        `ln -s /var/tmp link; ${writing("compose.yaml", careless)}`,
        /web has "restart: always"/,
        /web keeps \/data in \/var\/lib\/docker\/volumes/,
        /web keeps \/outside in \/srv\/outside,/,
        /web keeps \/linked in /,
      );
      const owner = await refusals(
        `mkdir below; echo COMPOSE_FILE=below/compose.yaml >.env; ${writing("below/compose.yaml", composeFile)}`,
        /web is defined in \/srv\/app\/below/,
      );
      await machines.until(async () => (await machines.shell(owner, "docker ps --all --quiet")) === "");
      assert.equal(turns().length, before);
    });

    await step("new releases are built and deployed, under another name of the project", async () => {
      await machines.onAll(imageOf(2));
      const built = `name: other\n${composeFile.replace("image: app:1.0", "build: image")}`;
      for (const release of [1, 2]) {
        await whileStopped(`rm -f .env; mkdir -p image; echo FROM app:${release}.0 >image/Dockerfile
          ${writing("compose.yaml", built)}`);
        assert.equal((await machines.until(() => ask(machines, 3))).release, release);
      }
      const owner = await settle(machines);
      await machines.shell(owner, "systemctl kill --kill-whom=main --signal=KILL synod-run");
      await uploads.add(otherThan(owner), "after-deploy");
    });

    assert.ok(turns().length >= 9, `only ${turns().length} containers have run`);
    assert.equal(new Set(turns()).size, turns().length, "two containers have run at the same time");
  }),
);

test("the images of deploy/ are built and run", { timeout: 1_200_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = new Uploads(machines, ["old.jpg"]);
    await prepareDocker(machines);

    await step("synod run is the entry point of an application's image", async () => {
      const [importing, configuring] = guide("Move it in");
      await machines.onAll(
        buildApplication(
          1,
          `RUN printf '#!/bin/sh\\nexec node app.js\\n' | install /dev/stdin /usr/local/bin/npm
          USER app
          STOPSIGNAL SIGQUIT
          HEALTHCHECK CMD curl -f http://127.0.0.1:3000/`,
        ),
      );
      await machines.shell(
        1,
        `install -d -o ${APP_UID} /srv/app/data/{,uploads}; touch /srv/app/data/uploads/old.jpg\n${importing}`,
      );
      await machines.onAll(configuring!.replace(/^SYNOD_KEEP_CLIENT_ADDRESS.*\n/m, ""));
      await machines.onAll(guide("As the entry point of a container")[0]!);
      for (const host of HOSTS) await untilHealthy(machines, host, "app");
      for (const host of HOSTS) await uploads.add(host, `through-${host}`);
    });

    await step("its container is killed, and its machine loses power", async () => {
      const first = await settle(machines);
      await machines.shell(first, "docker kill app");
      await uploads.add(otherThan(first), "after-kill");
      await machines.shell(first, "docker start app");
      const second = await settle(machines);
      await machines.cutPower(second);
      await uploads.add(otherThan(second), "during-outage");
      await machines.boot(second);
      await uploads.add(second, "after-outage");
    });

    await step("docker stop lets the command end, and hands over", async () => {
      const owner = await settle(machines);
      assert.equal(await machines.shell(owner, "docker stop app >/dev/null; docker wait app"), "0\n");
      await uploads.add(otherThan(owner), "after-stop");
      await machines.shell(owner, "docker start app");
      await machines.shell(await settle(machines), "docker exec app rm /srv/app/data/stopped");
      await machines.onAll("docker rm --force app");
    });

    await step("the etcd server runs alone, and as the Compose file's three members", async () => {
      const [alone, composed] = blocksOf("docs/etcd-server/deploying.md", "sh", "## Containers");
      await machines.shell(1, `cd /opt/synod\n${alone!.replace("docker run", "$& --detach --name alone")}`);
      await untilHealthy(machines, 1, "alone");
      assert.equal(await machines.shell(1, "synod put key value; docker rm --force alone"), "OK\nalone\n");
      // Compose builds only with Buildx, which Debian 12 lacks, so it gets the image under its own names.
      const naming = "for n in 1 2 3; do docker tag synod synod-synod-$n; done";
      await machines.shell(1, `cd /opt/synod; ${naming}\n${composed!.replace("--build", "--no-build")}`);
      assert.equal(
        await machines.shell(1, "synod get --endpoints 127.0.0.1:22379 greeting"),
        "greeting\nhello\n",
      );
    });
  }),
);
