import assert from "node:assert/strict";
import { it } from "node:test";
import type { PolicyRule } from "../../../../../src/model/workload/index.ts";
import { withApiEgress } from "../../../../../src/workloads/orchestrator/network-policy/table.ts";

it("an egress rule admits the API if it covers the Service or a server, on either port", () => {
  const admits = (rule: PolicyRule): boolean => {
    const policy = {
      kind: "policy",
      id: "p",
      namespace: "a",
      selector: [],
      egress: [rule],
    } as const;
    return withApiEgress(policy, [{ agentId: "s", host: "192.0.2.1", port: 8443 }]) !== policy;
  };
  const port = (first: number, protocol: "tcp" | "udp" = "tcp") => ({
    ports: [{ protocol, first, last: first }],
  });
  const block = (cidr: string, ...except: string[]) => ({
    peers: [{ kind: "addresses", cidr, except } as const],
  });
  const allowed = [
    {},
    port(443),
    port(6443),
    port(8443),
    block("10.96.0.1/32"),
    block("192.0.2.0/24"),
  ];
  assert.deepEqual(
    allowed.filter((rule) => !admits(rule)),
    [],
  );
  const denied: readonly PolicyRule[] = [
    port(80),
    port(443, "udp"),
    { ...block("0.0.0.0/0"), ...port(80) },
    block("0.0.0.0/0", "10.0.0.0/8", "192.0.2.0/24"),
    { peers: [{ kind: "members", namespaces: [], labels: [] }] },
  ];
  assert.deepEqual(denied.filter(admits), []);
});
