import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createAuthorizer, parseAclRules } from "../../../../src/model/acl/index.ts";
import type { TransferRequest, VolumeRow } from "../../../../src/model/workload/index.ts";
import type { AuthorizationContext } from "../../../../src/server/access/authorization.ts";
import { checkTransferStart } from "../../../../src/server/workloads/access/volumes.ts";
import { FakeSwarm } from "../../workloads/orchestrator/support/fake-swarm.ts";

const Owner = { FrontEnd: "kubernetes", Kind: "PersistentVolumeClaim", Name: "data" } as const;
const SPECS: readonly VolumeRow["spec"][] = [
  { Name: "own", Labels: {}, Namespace: "team", Owner },
  { Name: "other", Labels: {}, Namespace: "rival", Owner },
  { Name: "host", Labels: {}, Namespace: "team", Owner, HostPath: "/srv" },
];
const REQUESTS: Readonly<Record<string, TransferRequest>> = {
  export: { kind: "export", volume: "own", stopsTasks: false },
  import: { kind: "import", volume: "own", keepsSetuid: false },
  setuid: { kind: "import", volume: "own", keepsSetuid: true },
  other: { kind: "export", volume: "other", stopsTasks: false },
  host: { kind: "export", volume: "host", stopsTasks: false },
  stale: { kind: "export", volume: "own@old", stopsTasks: false },
  staleHost: { kind: "export", volume: "host@old", stopsTasks: false },
  move: { kind: "move", volume: "own" },
  drain: { kind: "drain", node: "n1" },
};

describe("the ACL check of a transfer", () => {
  it("limits a tenant to the files of its own volumes", async () => {
    await using swarm = new FakeSwarm();
    const staleCopies = [{ nodeId: "old", agentId: "old", hostname: "old", since: 0 }];
    swarm.write(
      SPECS.map((spec) => ({
        table: "volumes",
        seen: 0,
        put: { id: spec.Name, spec, staleCopies },
      })),
    );
    const listAllowed = (rules: string): string => {
      const authorizer = createAuthorizer([parseAclRules(rules)], "deny");
      const requester = { authorizer, state: swarm.store } as unknown as AuthorizationContext;
      const allowed = Object.entries(REQUESTS).filter(([, request]) => {
        try {
          checkTransferStart(requester, { request });
          return true;
        } catch (error) {
          assert.match(String(error), /Permission denied/);
          return false;
        }
      });
      return allowed.map(([name]) => name).join(" ");
    };
    assert.equal(listAllowed('operator = "read"'), "");
    assert.equal(listAllowed('kubernetes_namespace "team" { policy = "read" }'), "");
    assert.equal(
      listAllowed('kubernetes_namespace "team" { policy = "write" }'),
      "export import stale",
    );
    assert.equal(
      listAllowed('operator = "write"\nhost = "deny"'),
      "export import other stale move drain",
    );
    assert.equal(
      listAllowed('operator = "write"\nhost = "write"'),
      Object.keys(REQUESTS).join(" "),
    );
  });
});
