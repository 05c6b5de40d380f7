import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { redactSecretArguments } from "../../../src/cli/redact-arguments.ts";

describe("command-line redaction", () => {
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
    ["template -consul-token=s -config=a.hcl", "template -consul-token=*** -config=a.hcl"],
    ["env -consul-auth u:p -prefix=a run", "env -consul-auth *** -prefix=a run"],
    ["service create --secret db nginx", undefined],
  ];
  for (const [input, expected] of lines) {
    it(`${expected === undefined ? "leaves unchanged" : "redacts the secret"}: ${input}`, () => {
      assert.deepEqual(redactSecretArguments(input.split(" ")), expected?.split(" "));
    });
  }
});
