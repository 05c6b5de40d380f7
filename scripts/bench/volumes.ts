import { join } from "node:path";
import { buildBusyboxArchive } from "../../test/e2e/docker/daemon.ts";
import { Host } from "../../test/e2e/docker/host.ts";
import { Network } from "../../test/support/network.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import { sleep, until } from "../../test/support/until.ts";
import type { BenchContext } from "./contestants.ts";

/** The volume has this many files of 16 MiB, and 2,000 of 8 KiB. */
const LARGE_FILES = 64;
const SHAPE_LINK = "tc qdisc add dev eth0 root tbf rate 1gbit burst 1mb latency 50ms";
const FILL = `head -c 16M /dev/urandom > 0; for n in $(seq ${LARGE_FILES - 1}); do cp 0 $n; done
  mkdir small; head -c 16000K 0 | split -b 8K -a 3 - small/; sync -f .`;
/** Prints the peak memory of a host's workers, in KiB. */
const WORKER_MEMORY =
  "for id in $(pgrep -f 'volume-worker[.]cjs$'); do awk '/VmHWM/ {print $2}' /proc/$id/status; done";

/**
 * Moves a volume of 1 GiB over a link of 1 Gbit/s, and copies it with tar over plain TCP and a sync.
 * The time of a move is that of the whole command. Needs root and Docker.
 */
export async function benchVolumes({ figures, rounds }: BenchContext): Promise<void> {
  const directory = createTempDirectory("v");
  using network = new Network(2);
  const hosts = network.hosts.map(
    (host, at) => new Host({ ...host, name: `h${at}`, directory: join(directory, `${at}`) }),
  );
  try {
    const [first, second] = hosts as [Host, Host];
    const move = await createVolume(first, second, directory);
    // The first move imports the workers' image.
    await move(second);
    await move(first);
    await shell(first, `cd ${await findVolume(first)}; ${FILL}`);
    for (const host of hosts) await shell(host, SHAPE_LINK);
    for (let round = 0; round < rounds; round++) {
      const [from, to] = round % 2 === 0 ? [first, second] : [second, first];
      figures.add(1, "copying 1 GiB", "s", "less", await copyWithTar(from, to, directory));
      const startedAt = performance.now();
      const moved = move(to).then(() => (performance.now() - startedAt) / 1000);
      let peakKiB = 0;
      while ((await Promise.race([moved, sleep(1000)])) === undefined)
        for (const host of hosts) {
          const sizes = (await shell(host, `${WORKER_MEMORY} || true`)).split("\n");
          peakKiB = Math.max(peakKiB, ...sizes.map(Number));
        }
      figures.add(0, "copying 1 GiB", "s", "less", await moved);
      figures.add(0, "peak memory of a worker", "MiB", "less", peakKiB / 1024);
    }
  } finally {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    removeDirectory(directory);
  }
}

/** Forms a swarm with a service whose volume is on `manager`. Returns a function that moves it. */
async function createVolume(
  manager: Host,
  worker: Host,
  directory: string,
): Promise<(to: Host) => Promise<string>> {
  const archive = join(directory, "image.tar");
  await buildBusyboxArchive(archive);
  for (const host of [manager, worker]) {
    await host.start();
    await shell(host, "ip route del default");
    await host.engine("import", archive, "busybox:1");
  }
  const kvorum = (words: string): Promise<string> =>
    shell(manager, `KVORUM_HTTP_ADDR=${manager.address}:8500 ${PROGRAM} ${words}`);
  await manager.docker("swarm", "init", "--listen-addr", manager.address);
  await kvorum(
    "service create -q --no-resolve-image --init --mount src=data,dst=/d busybox:1 sleep 1d",
  );
  const token = await manager.docker("swarm", "join-token", "-q", "worker");
  const flags = ["--listen-addr", worker.address, "--token", token];
  await worker.docker("swarm", "join", ...flags, `${manager.address}:2377`);
  await until("the worker is ready", async () => /h1 +Ready/.test(await kvorum("node ls")));
  return (to) => kvorum(`volume move data ${to.name}`);
}

/** Returns the seconds until the copy is on disk. */
async function copyWithTar(from: Host, to: Host, directory: string): Promise<number> {
  const copy = join(directory, "copy");
  const source = await findVolume(from);
  const received = shell(
    to,
    `mkdir ${copy}; cd ${copy}; busybox nc -l -p 7000 -e /bin/tar xp; sync -f .`,
  );
  await until("nc listens", async () => (await shell(to, "ss -ltn")).includes(":7000"));
  const startedAt = performance.now();
  await shell(from, `cd ${source}; busybox nc ${to.address} 7000 -e /bin/tar cS .`);
  await received;
  const seconds = (performance.now() - startedAt) / 1000;
  removeDirectory(copy);
  return seconds;
}

function findVolume(host: Host): Promise<string> {
  return host.engine("volume", "inspect", "-f", "{{.Mountpoint}}", "data");
}

function shell(host: Host, script: string): Promise<string> {
  return host.command("sh", "-ec", script);
}
