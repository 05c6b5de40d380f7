import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { json, useAclAgent } from "../../api/consul/acl-agent.ts";
import { createReader, listConsumers, waitForConsumer } from "../consumer-listing.ts";
import { TemplateSite, writeKeys } from "./support.ts";

function register(Service: string, Tags: readonly string[], Status = "passing"): Promise<unknown> {
  const Check = { CheckID: Service, Name: Service, ServiceID: Service, Status };
  const node = { Node: "n1", Address: "10.0.0.1" };
  return json("PUT catalog/register", { ...node, Service: { Service, Tags }, Check });
}

describe("the reports of kvorum template", () => {
  useAclAgent();

  it("names its keys, prefixes and services, until it ends", async (t) => {
    await writeKeys({ "names/a": "1" });
    const template = '{{ key "names/a" }}{{ ls "names/none/" }}{{ service "names" }}{{ nodes }}';
    const command = new TemplateSite(t, template).start();
    const { Kind, Name, Inputs } = await waitForConsumer("key=names/a", "current");
    assert.deepEqual([Kind, Name], ["template", "out"]);
    assert.deepEqual(
      Inputs.map((input) => `${input.Kind} ${input.Name}`),
      ["key names/a", "prefix names/none/", "service names"],
    );
    await command.stop();
    await until("it is gone", async () => (await listConsumers("key=names/a")).length === 0);
  });

  it("uses a version only once its command has succeeded", async (t) => {
    await writeKeys({ slow: "1" });
    const site = new TemplateSite(t, '{{ key "slow" }}');
    site.start(site.flag('while [ -e "$DIR/hold" ]; do sleep 0.02; done'), "-name=proxy");
    const before = await waitForConsumer("key=slow", "current");
    assert.equal(before.Name, "proxy");
    site.write("hold", "");
    await writeKeys({ slow: "2" });
    await site.waitFor("2");
    const during = await until("the change is reported", async () => {
      const consumers = await listConsumers("key=slow");
      return consumers.find(({ Inputs }) => Inputs.every(({ Seen, Stored }) => Seen === Stored));
    });
    assert.deepEqual([during.State, during.Inputs[0]?.InUse], ["behind", before.Inputs[0]?.InUse]);
    rmSync(site.path("hold"));
    await waitForConsumer("key=slow", "current");
  });

  it("reports a version as in use without waiting, if it changes no file", async (t) => {
    await writeKeys({ "same/key": "a", "same/tree/a": "1" });
    const site = new TemplateSite(t, '{{ len (key "same/key") }} {{ len (tree "same/tree/") }}');
    site.start("-wait=1h");
    await waitForConsumer("prefix=same/", "current");
    await writeKeys({ "same/key": "b", "same/tree/a": "2" });
    await waitForConsumer("prefix=same/", "current");
    // The prefix gets a new index, but has the same entries.
    await json(
      "PUT txn",
      ["set", "delete"].map((Verb) => ({ KV: { Verb, Key: "same/tree/b" } })),
    );
    await waitForConsumer("prefix=same/", "current");
  });

  it("follows the version of a service, whether or not an instance has its tag", async (t) => {
    const site = new TemplateSite(t, '{{ len (service "blue.tagged") }}');
    site.start();
    const changes = [
      () => register("tagged", ["green"]),
      () => register("tagged", ["green"], "critical"),
      () => register("tagged", ["blue"]),
      () => json("PUT catalog/deregister", { Node: "n1", ServiceID: "tagged" }),
    ];
    await waitForConsumer("service=tagged", "current");
    for (const change of changes) {
      await change();
      await waitForConsumer("service=tagged", "current");
    }
  });

  it("reports each cause of a failure without the value, and its end", async (t) => {
    await writeKeys({ cause: "1" });
    const site = new TemplateSite(t, '{{ key "cause" | parseInt }}');
    site.start(site.flag('! grep -q 7777 "$DIR/out"'), '-check=! grep 6666 "$KVORUM_FILE"');
    const { Inputs } = await waitForConsumer("key=cause", "current");
    const failures = [
      ["6666", "check"],
      [undefined, "invalid"],
      ["7777", "reload"],
      ["hunter2", "invalid"],
    ] as const;
    for (const [value, cause] of failures) {
      await writeKeys({ cause: value });
      const failed = await waitForConsumer("key=cause", cause);
      assert.equal(failed.Inputs[0]?.InUse, Inputs[0]?.InUse);
      assert.equal(failed.Inputs[0]?.Seen, failed.Inputs[0]?.Stored);
      assert.doesNotMatch(
        failed.Problem?.Message.replaceAll(site.directory, "") ?? "",
        /6666|7777|hunter2/,
      );
    }
    await writeKeys({ cause: "2" });
    await waitForConsumer("key=cause", "current");
  });

  it("does not blame a version that is still being checked for an earlier failure", async (t) => {
    await writeKeys({ blame: "bad" });
    const site = new TemplateSite(t, '{{ key "blame" }}');
    const hold = 'touch "$DIR/began"; until [ -e "$DIR/go" ]; do sleep 0.02; done';
    site.start(`-check=grep -q good "$KVORUM_FILE" && { ${hold}; }`);
    const failed = await waitForConsumer("key=blame", "check");
    await writeKeys({ blame: "good" });
    await site.waitFor("", "began");
    // A second process gives the first one the time to send any report.
    await writeKeys({ "blame-clock": "1" });
    new TemplateSite(t, '{{ key "blame-clock" }}').start();
    await waitForConsumer("key=blame-clock", "current");
    const checking = await waitForConsumer("key=blame", "check");
    assert.equal(checking.Inputs[0]?.Seen, failed.Inputs[0]?.Seen);
    site.write("go", "");
    await waitForConsumer("key=blame", "current");
  });

  it("omits a name that is built from a value", async (t) => {
    await writeKeys({ "built/pointer": "hunter2" });
    const name = '(printf "built/%s" (key "built/pointer"))';
    const template = `{{ keyOrDefault ${name} "none" }}{{ service (key "built/pointer") }}`;
    new TemplateSite(t, template).start();
    for (const value of ["hunter2", "swordfish"]) {
      await writeKeys({ "built/pointer": value });
      const { Inputs } = await waitForConsumer("prefix=built/", "current");
      assert.deepEqual(
        Inputs.map(({ Name }) => Name),
        ["built/pointer"],
      );
    }
  });

  it("keeps a name from the environment, although a value has the same word", async (t) => {
    await writeKeys({ "shop/database": "shop" });
    const site = new TemplateSite(t, '{{ key (printf "%s/database" (env "APP")) }}');
    site.env["APP"] = "shop";
    site.start();
    await waitForConsumer("key=shop/database", "current");
  });

  it("names the inputs that name the agent's own datacenter", async (t) => {
    new TemplateSite(t, '{{ keyOrDefault "own@dc1" "a" }}{{ service "own@dc1" }}').start();
    await waitForConsumer("key=own", "current");
    await waitForConsumer("service=own", "current");
  });

  it("stays listed after a change has ended it", async (t) => {
    await writeKeys({ fatal: "1" });
    const site = new TemplateSite(t, '{{ key "fatal" | parseInt }}');
    site.write("conf", "template_error_fatal = true");
    const command = site.start(`-config=${site.path("conf")}`);
    await waitForConsumer("key=fatal", "current");
    await writeKeys({ fatal: "text" });
    await until("the command has ended", () => command.code !== undefined);
    await waitForConsumer("key=fatal", "invalid");
  });

  it("reports a token that has been deleted", async (t) => {
    await writeKeys({ "denied/a": "1" });
    const token = await createReader("denied", 'key_prefix "denied/" { policy = "read" }');
    const site = new TemplateSite(t, '{{ key "denied/a" }}');
    site.env["KVORUM_HTTP_TOKEN"] = token.SecretID;
    site.start();
    await waitForConsumer("key=denied/a", "current");
    await json(`DELETE acl/token/${token.AccessorID}`);
    await writeKeys({ "denied/a": "2" });
    await waitForConsumer("key=denied/a", "denied");
  });
});
