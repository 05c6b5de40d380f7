import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { withoutSecrets } from "../../../src/cli/process-list.ts";

describe("a command line as the list of processes shows it", () => {
  const lines: readonly (readonly [given: string, shown: string | undefined])[] = [
    ["kv get -token=s3cret a", "kv get -token=*** a"],
    ["kv get --token s3cret a", "kv get --token *** a"],
    ["agent -encrypt=a2V5 -data-dir=/x", "agent -encrypt=*** -data-dir=/x"],
    ['agent -hcl acl{tokens{agent="x"}}', "agent -hcl ***"],
    ["keyring -install a2V5PT0=", "keyring -install ***"],
    ["acl set-agent-token -token=a agent b", "acl set-agent-token -token=*** agent ***"],
    ["swarm join --token SWMTKN-1-a-b 10.0.0.1:2377", "swarm join --token *** 10.0.0.1:2377"],
    ["swarm join --token @join.token 10.0.0.1:2377", undefined],
    ["acl set-agent-token agent -", undefined],
    ["kv get -token-file=/t token", undefined],
    ["service create --secret db nginx", undefined],
  ];
  for (const [given, shown] of lines) {
    it(`${shown === undefined ? "is as it was" : "has no secret"}: ${given}`, () => {
      assert.deepEqual(withoutSecrets(given.split(" ")), shown?.split(" "));
    });
  }
});
