import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec } from "../../../src/model/workload/index.ts";
import { SecretMask } from "../../../src/ui/settings/secret-mask.ts";
import { changeContainer, syncImageLabel, syncPullPolicy } from "../../../src/ui/settings/specs.ts";
import { createLineInput } from "../../../src/ui/terminal/line-input.ts";

describe("the secret mask", () => {
  const spec = {
    Env: ["PGPASSWORD=a$&\nb", "URL=pg://u:p@ss@db/x", "KEY_FILE=/k", "KEYCLOAK=on", "TOKEN="],
    Args: ["--api-token=t"],
    EnvSources: [{ Name: "SECRET_KEY_BASE", Value: "t" }],
  };

  it("hides passwords in variables, arguments and URLs, and restores them", () => {
    const mask = new SecretMask();
    assert.deepEqual(mask.hide(spec), {
      Env: ["PGPASSWORD=‹hidden 1›", "URL=pg://u:‹hidden 2›@db/x", ...spec.Env.slice(2)],
      Args: ["--api-token=‹hidden 3›"],
      EnvSources: [{ Name: "SECRET_KEY_BASE", Value: "‹hidden 3›" }],
    });
    assert.deepEqual(mask.reveal(mask.hide(spec)), spec);
  });

  it("keeps the value of a renamed variable, and gives a new value its own number", () => {
    const mask = new SecretMask();
    mask.hide(["A_TOKEN=old"]);
    const edited = mask.reveal(["B_TOKEN=‹hidden 1›", "A_TOKEN=new"]);
    assert.deepEqual(edited, ["B_TOKEN=old", "A_TOKEN=new"]);
    assert.deepEqual(mask.hide(edited), ["B_TOKEN=‹hidden 1›", "A_TOKEN=‹hidden 2›"]);
  });
});

describe("the pull policy of an edited service", () => {
  const buildSpec = (Image: string): ServiceSpec => ({
    Name: "web",
    Labels: {},
    Mode: {},
    TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image, PullPolicy: "never" } },
  });

  it("allows a pull only when a delivered image is replaced", () => {
    const delivered = "kvorum.invalid/web:shop.0";
    const edit = (from: string, to: string) =>
      syncPullPolicy(buildSpec(from), buildSpec(to)).TaskTemplate.ContainerSpec?.PullPolicy;
    assert.equal(edit(delivered, "web:2"), "missing");
    assert.equal(edit(delivered, delivered), "never");
    assert.equal(edit("web:1", "web:2"), "never");
  });
});

describe("the image label of a Compose service", () => {
  const spec: ServiceSpec = {
    Name: "web",
    Labels: { "com.docker.stack.image": "web:1" },
    Mode: {},
    TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: "web:1@sha256:0" } },
  };

  it("changes only if the image does", () => {
    const edit = (fields: object) => syncImageLabel(spec, changeContainer(spec, fields)).Labels;
    assert.deepEqual(edit({ Env: ["A=1"] }), spec.Labels);
    assert.deepEqual(edit({ Image: "web:2" }), { "com.docker.stack.image": "web:2" });
  });
});

describe("input for a command without a TTY", () => {
  it("submits edited lines, and drops a line after Ctrl+C", () => {
    const lines: string[] = [];
    const type = createLineInput(
      () => undefined,
      (line) => lines.push(line),
    );
    for (const typed of ["\x7flx\x7f", "\x1b[A", "s\r", "rm\x03"]) type(typed);
    assert.deepEqual(lines, ["ls\n", "\n"]);
  });
});
