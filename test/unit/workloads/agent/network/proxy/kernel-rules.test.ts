import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type IptablesTables,
  parseIptablesSave,
  planIptablesChanges,
} from "../../../../../../src/workloads/agent/network/host/index.ts";
import {
  buildPortChains,
  buildPublishedPortRules,
  isPublishedPortChain,
  type KernelRoute,
  type RoutesByIptablesChain,
} from "../../../../../../src/workloads/agent/network/proxy/kernel-rules.ts";

const plan = (before: IptablesTables, after: RoutesByIptablesChain, version: 4 | 6) =>
  planIptablesChanges(
    before,
    { ...buildPublishedPortRules(after, version), hooks: [] },
    isPublishedPortChain,
  );

describe("buildPublishedPortRules", () => {
  const at = (host: string, port: number) => ({
    taskId: `${host}:${port}`,
    host,
    port,
    isLocal: false,
  });
  const defaults = { isLocal: false, drainMs: 0 };
  const web: KernelRoute = {
    ...defaults,
    protocol: "tcp",
    port: 8080,
    backends: [
      at("10.0.0.1", 49153),
      at("10.0.0.2", 49153),
      at("fd00::3", 49153),
      at("10.0.0.3", 49160),
    ],
  };
  const dns: KernelRoute = {
    ...defaults,
    protocol: "udp",
    port: 53,
    backends: [at("10.0.0.1", 20053)],
  };
  const waiting: KernelRoute = { ...defaults, protocol: "tcp", port: 9000, backends: [] };
  const chains = buildPortChains([web, dns, waiting], 4);

  it("balances across tasks in round-robin order and creates no rules for a port that has no tasks", () => {
    const lines = plan({}, chains, 4);
    assert.deepEqual(
      lines.filter((line) => line.includes(" DNAT --to")),
      [
        "-A KVORUM-PORT-tcp-8080 -p tcp -m statistic --mode nth --every 3 --packet 0 -j DNAT --to-destination 10.0.0.1:49153",
        "-A KVORUM-PORT-tcp-8080 -p tcp -m statistic --mode nth --every 2 --packet 0 -j DNAT --to-destination 10.0.0.2:49153",
        "-A KVORUM-PORT-tcp-8080 -p tcp -j DNAT --to-destination 10.0.0.3:49160",
        "-A KVORUM-PORT-udp-53 -p udp -j DNAT --to-destination 10.0.0.1:20053",
      ],
    );
    assert(lines.includes("-A KVORUM-PUBLISH -p udp -m udp --dport 53 -j KVORUM-PORT-udp-53"));
    assert(!lines.some((line) => line.includes("9000")));
    assert.equal(lines.filter((line) => line === "COMMIT").length, 3);
    assert(
      plan({}, buildPortChains([web], 6), 6).includes(
        "-A KVORUM-PORT-tcp-8080 -p tcp -j DNAT --to-destination [fd00::3]:49153",
      ),
    );
  });

  it("rewrites only the port whose tasks changed and removes stale chains", () => {
    assert.deepEqual(
      plan(buildPublishedPortRules(chains, 4).chains, buildPortChains([{ ...web }, dns], 4), 4),
      [],
    );
    assert.deepEqual(
      plan(
        buildPublishedPortRules(chains, 4).chains,
        buildPortChains([web, { ...dns, backends: [at("10.0.0.9", 53)] }], 4),
        4,
      ),
      [
        "*nat",
        ":KVORUM-PORT-udp-53 - [0:0]",
        "-A KVORUM-PORT-udp-53 -j CONNMARK --set-xmark 0x4b560000/0xffff0000",
        "-A KVORUM-PORT-udp-53 -p udp -j DNAT --to-destination 10.0.0.9:53",
        "COMMIT",
      ],
    );
    const left = parseIptablesSave(
      "*nat\n:DOCKER - [0:0]\n:KVORUM-PORT-tcp-7 - [0:0]\n:KVORUM-PORT-udp-53 - [0:0]\n-A DOCKER -j RETURN\n",
    );
    const lines = plan(left, chains, 4);
    assert.deepEqual(
      lines.filter((line) => /^-[FX]/.test(line)),
      ["-X KVORUM-PORT-tcp-7"],
    );
    assert(lines.includes(":KVORUM-PORT-udp-53 - [0:0]"));
  });
});
