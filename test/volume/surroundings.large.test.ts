// Third-party programs that depend on their surroundings: the host name (M11), and their clients' addresses (M17).
import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { CLIENT, HOSTS, Port, withHosts } from "./hosts.js";
import { keepsConfirmedWrites } from "./survival.js";

function fileWith(name: string, text: string): string {
  const folder = scratchFolder();
  chmodSync(folder, 0o755);
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** With an id, it publishes that and waits for the confirmation. Without one, it prints all that the queue has. */
const AMQP_CLIENT = `import pika, sys
channel = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1], ${Port.forwarded}, stack_timeout=120, socket_timeout=120)).channel()
channel.queue_declare("ids", durable=True)
if len(sys.argv) > 2:
    channel.confirm_delivery()
    channel.basic_publish("", "ids", sys.argv[2], pika.BasicProperties(delivery_mode=2), mandatory=True)
else:
    while (body := channel.basic_get("ids")[2]) is not None: print(body.decode())`;

test("RabbitMQ keeps its confirmed messages through a kill and a switchover, on hosts with different names", () => {
  const config = fileWith(
    "rabbitmq.conf",
    `listeners.tcp.1 = 127.0.0.1:${Port.command}\nloopback_users = none\n`,
  );
  const variables = fileWith(
    "rabbitmq.env",
    `RABBITMQ_CONFIG_FILE=${config}
    RABBITMQ_ENABLED_PLUGINS_FILE=${fileWith("plugins", "[].\n")}
    RABBITMQ_LOGS=-
    # Three machines share the cores of this one.
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"`,
  );
  const client = (...args: string[]) => run("/usr/bin/python3", ["-c", AMQP_CLIENT, ...args]);
  return keepsConfirmedWrites(
    {
      flags: ["--user", "rabbitmq", "--command-env", variables, "--shutdown-timeout", "60s"],
      script:
        'HOME="$0" RABBITMQ_MNESIA_BASE="$0/mnesia" RABBITMQ_LOG_BASE="$0/log" exec /usr/lib/rabbitmq/bin/rabbitmq-server',
      write: async (address, id) => (await client(address, String(id))).status === 0,
      async read(address) {
        const { status, stdout, stderr } = await client(address);
        assert.equal(status, 0, stderr);
        return stdout.split("\n").map(Number);
      },
    },
    async (hosts, untilMoreAreConfirmed) => {
      for (const host of HOSTS) hosts.start(host);
      await hosts.untilSound();
      await untilMoreAreConfirmed();
      const first = await hosts.owner();
      await hosts.supervisor(first).stop("SIGKILL");
      hosts.start(first);
      await hosts.untilSound();
      const second = await hosts.owner();
      await untilMoreAreConfirmed();
      await hosts.switchOver(HOSTS.find((host) => host !== first && host !== second)!);
      await untilMoreAreConfirmed();
    },
  );
});

test("nginx limits each client by its own address, whichever machine that connects to", () => {
  const config = fileWith(
    "nginx.conf",
    `daemon off; pid nginx.pid; error_log stderr; events {}
    http {
      access_log off;
      client_body_temp_path body; proxy_temp_path proxy;
      fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
      limit_req_zone $binary_remote_addr zone=clients:1m rate=1r/m;
      limit_req_status 429;
      server {
        listen 127.0.0.1:${Port.command};
        location / { limit_req zone=clients burst=1 nodelay; empty_gif; }
        location /local { allow 127.0.0.1; deny all; empty_gif; }
      }
    }`,
  );
  const flags = ["--user", "nobody", "--keep-client-address", "--stop-signal", "SIGQUIT"];
  return withHosts(
    { flags, script: `exec /usr/sbin/nginx -e stderr -p "$0" -c ${config}` },
    async (hosts) => {
      const statusOf = async (client: number, host: number, path = "/") => {
        const url = `http://${hosts.address(host)}:${Port.forwarded}${path}`;
        const flags = ["--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}"];
        return (await run("curl", [...flags, "--interface", hosts.address(client), url])).stdout;
      };
      const secondClient = CLIENT + 1;
      hosts.addClientAddress(secondClient);
      for (const host of HOSTS) hosts.start(host);
      await hosts.untilSound();
      for (const client of [CLIENT, secondClient]) {
        const statuses = [];
        for (const host of HOSTS) statuses.push(await statusOf(client, host));
        assert.deepEqual(statuses, ["200", "200", "429"], hosts.logs);
      }
      for (const host of HOSTS) assert.equal(await statusOf(CLIENT, host, "/local"), "403");
      const owner = hosts.supervisor(await hosts.owner());
      assert.equal(await owner.stop("SIGTERM"), 0);
      assert.match(owner.output, /the command has ended with status 0/);
    },
  );
});
