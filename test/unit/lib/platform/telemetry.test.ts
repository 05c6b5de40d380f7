import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type Connection,
  createRealPlatform,
  type Network,
} from "../../../../src/lib/platform/index.ts";
import { TELEMETRY_SAMPLES_MAX } from "../../../../src/lib/platform/limits.ts";
import { MetricFilter } from "../../../../src/lib/platform/metrics/metric-filter.ts";
import { MetricsRegistry } from "../../../../src/lib/platform/metrics/metrics.ts";
import {
  TelemetryExporter,
  type TelemetryTargets,
} from "../../../../src/lib/platform/telemetry/exporter.ts";
import { packDatagrams } from "../../../../src/lib/platform/telemetry/statsd.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ImmediateJobSupervisor } from "../../../support/job-failures.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";

const NONE: TelemetryTargets = {
  statsdAddress: "",
  dogstatsdAddress: "",
  dogstatsdTags: [],
  statsiteAddress: "",
};

/** Creates metrics that are exported over real sockets, flushed every 100 ms of a manual clock. */
function createExportedMetrics(
  scope: Scope,
  targets: Partial<TelemetryTargets>,
  network?: Network,
) {
  const jobs = new ImmediateJobSupervisor();
  const clock = new ManualClock();
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const metrics = new MetricsRegistry({ clock, prefix: "consul", hostName: "vm" });
  const style = { prefix: "consul", hostName: "vm" };
  const logger = platform.log.logger;
  metrics.setSink(
    scope.use(
      new TelemetryExporter({
        targets: { ...NONE, ...targets },
        style,
        network: network ?? platform.network,
        clock,
        logger,
        metrics,
        jobs,
      }),
    ),
  );
  let now = 0;
  return {
    metrics,
    jobs,
    turn: () => {
      now += 100;
      clock.advanceTo(now);
    },
  };
}

/** Starts a UDP receiver on a free port. */
async function startUdpReceiver(
  scope: Scope,
): Promise<{ readonly address: string; readonly heard: string[] }> {
  const { network } = createRealPlatform(scope, {
    log: { level: "error", write: () => undefined },
  });
  const received: string[] = [];
  const socket = await network.bindDatagrams("127.0.0.1:0", {
    onMessage: (bytes) => received.push(bytes.toString()),
    onSendFailed: () => undefined,
  });
  scope.use(socket);
  return { address: socket.address, heard: received };
}

describe("StatsD exporter", () => {
  it("sums counters, adds the host name to gauges, and batches individual samples in one datagram", async () => {
    await using scope = new Scope();
    const { address, heard: received } = await startUdpReceiver(scope);
    const { metrics, turn } = createExportedMetrics(scope, { statsdAddress: address });
    metrics.counter("rpc.request", "h").add(2);
    metrics.counter("rpc.request", "h").add(1);
    metrics.counter("fsm.session", "h", { op: "create" }).add(1);
    metrics.gauge("session_ttl.active", "h").set(3);
    metrics.gauge("session_ttl.active", "h").set(4);
    for (const ms of [1.5, 2]) metrics.histogram("raft.commitTime", "h").observe(ms);

    await until("the metrics arrive", () => {
      turn();
      return received.length > 0;
    });

    assert.deepEqual(received[0]?.split("\n"), [
      "consul.rpc.request:3.000000|c",
      "consul.fsm.session.create:1.000000|c",
      "consul.vm.session_ttl.active:4.000000|g",
      "consul.raft.commitTime:1.500000|ms",
      "consul.raft.commitTime:2.000000|ms",
      "",
    ]);
    const before = received.length;
    turn();
    metrics.counter("rpc.request", "h").add(1);
    await until("the next datagram arrives", () => {
      turn();
      return received.length > before;
    });
    assert.equal(received[before], "consul.rpc.request:1.000000|c\n");
  });

  it("sends tags and no host name to DogStatsD", async () => {
    await using scope = new Scope();
    const { address, heard: received } = await startUdpReceiver(scope);
    const { metrics, turn } = createExportedMetrics(scope, {
      dogstatsdAddress: address,
      dogstatsdTags: ["env:test"],
    });
    metrics.counter("fsm.session", "h", { op: "create" }).add(1);
    metrics.gauge("session_ttl.active", "h").set(3);

    await until("the metrics arrive", () => {
      turn();
      return received.length > 0;
    });

    assert.deepEqual(received[0]?.split("\n"), [
      "consul.fsm.session:1|c|#env:test,op:create",
      "consul.session_ttl.active:3.000000|g|#env:test",
      "",
    ]);
  });

  it("fills datagrams up to 1,400 bytes", () => {
    const lines = Array.from(
      { length: 100 },
      (_, at) => `consul.some.name.number.${at}:1.000000|c`,
    );
    const datagrams = packDatagrams([...lines, "x".repeat(2_000)]);
    assert.ok(datagrams.every(({ length }) => length <= 1_400));
    assert.equal(datagrams.map(String).join(""), `${lines.join("\n")}\n`);
    assert.equal(
      datagrams.length,
      Math.ceil(datagrams.reduce((sum, { length }) => sum + length, 0) / 1_400),
    );
  });

  it("drops and counts samples beyond the buffer limit without blocking", async () => {
    await using scope = new Scope();
    const { address, heard: received } = await startUdpReceiver(scope);
    const { metrics, turn } = createExportedMetrics(scope, { statsdAddress: address });
    const sample = metrics.histogram("raft.commitTime", "h");
    for (let at = 0; at < TELEMETRY_SAMPLES_MAX + 7; at++) sample.observe(1);

    await until("the dropped count is reported", () => {
      turn();
      return received.some((text) => text.includes("consul.telemetry.dropped:7.000000|c"));
    });
  });
});

describe("statsite exporter", () => {
  it("sends over TCP and reconnects after a disconnect", async () => {
    await using scope = new Scope();
    const { network } = createRealPlatform(scope, {
      log: { level: "error", write: () => undefined },
    });
    const received: string[] = [];
    let open: Connection | undefined;
    let connections = 0;
    const server = await network.listen("127.0.0.1:0", (connection) => {
      open = connection;
      connections++;
      return { onData: (bytes) => received.push(bytes.toString()), onClose: () => undefined };
    });
    scope.use(server);
    const { metrics, turn } = createExportedMetrics(scope, { statsiteAddress: server.address });
    metrics.counter("rpc.request", "h").add(1);
    const waitForText = (text: string): Promise<unknown> =>
      until(`${text} arrives`, () => {
        turn();
        return received.join("").includes(text);
      });
    await waitForText("consul.rpc.request:1.000000|c\n");

    open?.destroy();
    await until("the exporter reconnects", () => {
      turn();
      return connections > 1;
    });
    metrics.counter("rpc.request", "h").add(5);

    await waitForText("consul.rpc.request:5.000000|c\n");
  });
});

describe("a failing export", () => {
  for (const [name, targets] of [
    ["StatsD export", { statsdAddress: "127.0.0.1:1" }],
    ["DogStatsD export", { dogstatsdAddress: "127.0.0.1:1" }],
    ["statsite export", { statsiteAddress: "127.0.0.1:1" }],
  ] as const)
    it(`is reported as the job "${name}" until it works again`, async () => {
      await using scope = new Scope();
      let isDown = true;
      const socket = { send() {}, write() {}, end() {}, async [Symbol.asyncDispose]() {} };
      const open = async () => (isDown ? Promise.reject(new Error("no route")) : socket);
      const network = { resolve: async () => ["127.0.0.1"], bindDatagrams: open, connect: open };
      const { jobs, turn } = createExportedMetrics(scope, targets, network as unknown as Network);
      const listAfterFlush = () => {
        turn();
        return jobs.listOverdue();
      };
      await until("the export fails", () => listAfterFlush().length > 0);
      assert.equal(await jobs.waitForError(name), "no route");
      isDown = false;
      await until("the export works", () => listAfterFlush().length === 0);
    });
});

describe("MetricFilter", () => {
  const cases: readonly (readonly [
    passByDefault: boolean,
    rules: readonly string[],
    name: string,
    passes: boolean,
  ])[] = [
    [true, [], "consul.raft.apply", true],
    [false, [], "consul.raft.apply", false],
    [true, ["-consul.raft"], "consul.raft.apply", false],
    [true, ["-consul.raft", "+consul.raft.apply"], "consul.raft.apply", true],
    [false, ["+consul.raft", "-consul.raft.apply"], "consul.raft.commitTime", true],
    [false, ["+consul.raft", "-consul.raft.apply"], "consul.raft.apply", false],
    [true, ["+consul.raft", "-consul.raft"], "consul.raft.apply", false],
    [true, ["consul.raft", "", "-"], "consul.raft.apply", true],
  ];
  for (const [passByDefault, rules, name, passes] of cases)
    it(`${passes ? "allows" : "blocks"} ${name} with rules ${JSON.stringify(rules)} and default ${passByDefault ? "allow" : "block"}`, () =>
      assert.equal(new MetricFilter({ passByDefault, rules }).passes([name]), passes));

  it("hides blocked series from the JSON and Prometheus output, and shows them again once they are allowed", async () => {
    const metrics = new MetricsRegistry({
      clock: new ManualClock(),
      prefix: "consul",
      hostName: "vm",
    });
    metrics.counter("raft.apply", "h").add(1);
    metrics.gauge("raft.last_index", "h").set(7);
    const shown = async (): Promise<readonly unknown[]> => {
      const { Counters, Gauges } = metrics.report();
      const { text } = await metrics.prometheus();
      return [
        ...Counters.map(({ Name }) => Name),
        ...Gauges.map(({ Name }) => Name),
        /consul_raft_apply/.test(text),
        /consul_raft_last_index/.test(text),
      ];
    };

    metrics.filter(
      new MetricFilter({ passByDefault: true, rules: ["-consul.raft.apply", "-consul.vm.raft"] }),
    );
    metrics.counter("raft.apply", "h").add(1);
    metrics.counter("raft.barrier", "h");
    assert.deepEqual(await shown(), ["consul.raft.barrier", false, false]);
    metrics.filter(new MetricFilter({ passByDefault: false, rules: ["+consul.raft.a"] }));
    assert.deepEqual(await shown(), ["consul.raft.apply", true, false]);
  });
});
