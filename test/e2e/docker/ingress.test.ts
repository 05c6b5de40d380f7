import assert from "node:assert/strict";
import { get } from "node:http";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { after, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const SERVER = [
  "sh",
  "-c",
  "echo $TEXT > /tmp/index.html; httpd -h /tmp; trap 'exit 0' TERM; sleep 1000 & wait",
];

/** Returns the body of the response, or the error. */
function request({ address }: Host, hostname: string): Promise<string> {
  return new Promise<string>((resolve) => {
    const options = {
      host: address,
      headers: { Host: hostname },
      agent: false,
      signal: AbortSignal.timeout(30_000),
    };
    get(options, (response) => resolve(text(response))).on("error", (error) =>
      resolve(error.message),
    );
  }).then((body) => body.trim());
}

/** Reports whether a connection is neither accepted nor refused. */
function isDropped({ address }: Host, port: number): Promise<boolean> {
  const socket = connect({ host: address, port, timeout: 2_000 });
  return new Promise<boolean>((resolve) => {
    socket.on("timeout", () => resolve(true));
    socket.on("connect", () => resolve(false)).on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}

it("serves routes defined by service labels on a node that runs no tasks", {
  timeout: 400_000,
}, async (t) => {
  const missing = missingForEngine();
  if (missing !== undefined) return cannotRun(t, `${missing} (HTTP routes)`);
  const directory = createTempDirectory("i");
  after(() => removeDirectory(directory));
  using network = new Network(2);
  const [first, second] = network.hosts;
  assert(first !== undefined && second !== undefined);
  // iptables is disabled here, so host ports need Docker's userland proxy.
  const proxy = `--userland-proxy-path=${join(dirname(engineProgram()), "docker-proxy")}`;
  const engineCommand = [engineProgram(), "--iptables=false", "--ip6tables=false", proxy];
  await using manager = new Host({
    ...first,
    engineCommand,
    name: "h1",
    directory: join(directory, "1"),
  });
  await using worker = new Host({
    ...second,
    engineCommand,
    name: "h2",
    directory: join(directory, "2"),
  });
  const image = join(directory, "busybox.tar");
  await Promise.all([buildBusyboxArchive(image), manager.start(), worker.start()]);
  await manager.engine("import", "-c", 'CMD ["sh"]', image, "busybox:1");
  await manager.docker("swarm", "init", "--listen-addr", manager.address);
  const token = await manager.docker("swarm", "join-token", "-q", "worker");
  await worker.docker(
    "swarm",
    "join",
    "--listen-addr",
    worker.address,
    "--token",
    token,
    `${manager.address}:2377`,
  );
  await manager.docker("network", "create", "-d", "overlay", "back");

  for (const [name, options] of Object.entries({ inner: ["--network", "back"], plain: [] })) {
    await manager.docker(
      ...["service", "create", "-d", "--no-resolve-image", "--name", name, ...options],
      ...["--constraint", "node.hostname==h1", "--label", `kvorum.route=${name}.test:80`],
      ...["--env", `TEXT=${name}`, "busybox:1", ...SERVER],
    );
  }
  for (const name of ["inner", "plain"])
    for (const host of [manager, worker])
      await until(
        `${host.address} serves ${name}`,
        async () => (await request(host, `${name}.test`)) === name,
      );
  assert.equal(await request(worker, "other.test"), "404 Not Found");

  // This process is not a node, so it must not get around the route through the task's own port.
  const bindings = await manager.engine("ps", "--filter=name=plain", "--format={{.Ports}}");
  const taskPort = Number(/:(\d+)->80/.exec(bindings)?.[1]);
  await until("the task port is closed to other clients", () => isDropped(manager, taskPort));
  assert.equal(await request(worker, "plain.test"), "plain");

  await manager.docker("service", "rm", "inner", "plain");
  await until("the task port is released", async () => !(await isDropped(manager, taskPort)));
  await until("the port is closed", async () =>
    /ECONNREFUSED/.test(await request(worker, "inner.test")),
  );
  await until(
    "the node has left the network",
    async () => !(await worker.command("ip", "link")).includes("kvh"),
  );
});
