import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { redactSecretArguments } from "../../../../src/cli/redact-arguments.ts";
import {
  buildDebugConfig,
  getKeysRequiringRestart,
  loadConfig,
} from "../../../../src/daemon/config/index.ts";
import { createMemoryFiles, loadServerConfig, ONE_INTERFACE } from "./support.ts";

const AWS = "provider=aws tag_key=role tag_value=server";
const WITH_KEYS = `${AWS} access_key_id=hunter1 secret_access_key="hunter2=" session_token=hunter3`;

describe("auto-join entries", () => {
  it("are separated from the addresses of both pools", async () => {
    const { join } = await loadServerConfig({
      retry_join: [AWS, "10.0.0.1"],
      retry_join_wan: ["provider=k8s"],
    });
    assert.deepEqual([join.retryJoin, join.retryJoinWan], [["10.0.0.1"], []]);
    assert.deepEqual(
      [join.lookups, join.lookupsWan].map((lookups) => lookups.map(({ kind }) => kind)),
      [["aws"], ["k8s"]],
    );
  });

  it("accept quoted keys and values, and spaces around the equals sign", async () => {
    const entry = String.raw` "tag_key" = "a=b \"c\" \\"  provider=aws tag_value=x+y/z other=1 `;
    const [lookup] = (await loadServerConfig({ retry_join: [entry] })).join.lookups;
    assert.ok(lookup?.kind === "aws");
    assert.deepEqual([lookup.tagKey, lookup.tagValue], ['a=b "c" \\', "x+y/z"]);
  });

  it("split a command into words, and expand no template in it", async () => {
    const entry = "exec=discover -f '{{ .IP }}' provider=gce";
    const [lookup] = (await loadServerConfig({ retry_join: [entry] })).join.lookups;
    assert.ok(lookup?.kind === "exec");
    assert.deepEqual(lookup.command, ["discover", "-f", "{{ .IP }}", "provider=gce"]);
  });

  const ignored: readonly (readonly [string, string, RegExp])[] = [
    ["retry_join", "provider=azure secret_access_key=hunter2", /provider=azure.*exec=COMMAND/],
    ["retry_join", `${AWS} service=ecs`, /service=ecs is not supported.*exec=COMMAND/],
    ["retry_join", `${AWS} secret_access_key=hunter2=`, /parameter 4 is not key=value/],
    ["retry_join", `${AWS} secret_access_key="hunter2`, /parameter 4 is not key=value/],
    ["retry_join", `${AWS} secret_access_key="hunter\\2"`, /invalid escape/],
    ["retry_join", `${AWS} secret_access_key=hunter2`, /set both/],
    ["retry_join", `${AWS} tag_key=hunter2`, /parameter 4 is a duplicate/],
    ["retry_join", "provider=aws tag_key=a", /tag_value are required/],
    ["retry_join_wan", "provider=k8s host_network=maybe", /true or false/],
    ["retry_join", "exec=", /must start with a program/],
    ["retry_join", "exec=TOKEN=hunter2 servers", /must start with a program/],
    ["retry_join", "exec=servers 'hunter2", /unclosed quote/],
    ["start_join", WITH_KEYS, /only in retry_join,/],
    ["start_join_wan", "exec=servers", /only in retry_join_wan/],
  ];
  for (const [key, entry, warning] of ignored)
    it(`are ignored with a warning if ${key} has ${entry}`, async () => {
      const { join, warnings, merged } = await loadServerConfig({ [key]: [entry, "10.0.0.1"] });
      assert.deepEqual([join.lookups, join.lookupsWan, merged[key]], [[], [], ["10.0.0.1"]]);
      assert.match(warnings.join(), warning);
      assert.doesNotMatch(warnings.join(), /hunter/);
    });

  it("appear in agent/self and in the process title without their secrets", async () => {
    const config = await loadServerConfig({
      retry_join: ["10.0.0.1", `${WITH_KEYS} password=hunter4`],
      retry_join_wan: ["exec=servers --token hunter5"],
    });
    const shown = buildDebugConfig(config, { nodeId: "", version: "" });
    assert.deepEqual(shown["RetryJoinLAN"], [
      "10.0.0.1",
      `${AWS} access_key_id=hidden secret_access_key=hidden session_token=hidden`,
    ]);
    assert.deepEqual(shown["RetryJoinWAN"], ["exec=servers hidden"]);
    assert.doesNotMatch(JSON.stringify(shown), /hunter/);
    assert.deepEqual(
      redactSecretArguments(["agent", `-retry-join=${WITH_KEYS}`, "-retry-join-wan", WITH_KEYS]),
      ["agent", "-retry-join=***", "-retry-join-wan", "***"],
    );
  });

  it("take effect only after a restart if they are changed", async () => {
    const before = await loadServerConfig({ retry_join: ["exec=servers a"] });
    const after = await loadServerConfig({ retry_join: ["exec=servers b"] });
    assert.deepEqual(getKeysRequiringRestart(before.merged, after.merged), ["retry_join"]);
  });

  it("never come from auto_config or from the response to a join", async () => {
    const entries = ["exec=remote", AWS, "provider=k8s", '{{ "exec=remote" }}', "10.0.0.2"];
    const remote = { retry_join: entries, retry_join_wan: entries };
    const listLookups = async (drop: readonly string[]) => {
      const { join } = await loadConfig({
        flags: new Map<string, boolean | string[]>([
          ["dev", true],
          ["retry-join", ["exec=own"]],
        ]),
        files: createMemoryFiles({}),
        host: { hostName: () => "host1", interfaces: () => ONE_INTERFACE },
        override: { drop, defaults: remote, settings: remote },
      });
      assert.ok(join.retryJoin.includes("10.0.0.2"));
      return [...join.lookups, ...join.lookupsWan].map(({ entry }) => entry);
    };
    assert.deepEqual(await listLookups([]), ["exec=own"]);
    assert.deepEqual(await listLookups(["retry_join"]), []);
  });
});
