import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatProject } from "../../../../src/api/compose/index.ts";
import {
  EXPOSED_PORTS_LABEL,
  getTmpfsOptions,
  parseExposedPorts,
} from "../../../../src/model/workload/index.ts";
import { app, getContainer, getSpec, getWarnings, readCompose } from "./support.ts";

describe("keys of a container", () => {
  it("applies tmpfs options, of which the last wins, and warns about unknown ones", async () => {
    const tmpfs = ["/t:uid=1000,mode=700", "/x:noexec,exec,size=10%", "/n:exec,noexec,bind"];
    const workload = await readCompose(app(`tmpfs: ${JSON.stringify(tmpfs)}`));
    const container = getContainer(workload);
    assert.deepEqual(
      container.Mounts?.map((mount) => [mount.TmpfsOptions, getTmpfsOptions(container, mount)]),
      [
        [{ Mode: 0o700 }, ["uid=1000"]],
        [undefined, ["exec", "size=10%"]],
        [undefined, []],
      ],
    );
    assert.match(getWarnings(workload), /^[^\n]*ignoring the option bind of \/n$/);
  });

  it("neither warns nor changes the task for keys that behave as under docker compose", async () => {
    const workload = await readCompose(
      app(
        'expose: [80, "53-54/udp"]',
        "develop: { watch: [{ path: ., action: rebuild }] }",
        "runtime: runc",
        "ipc: shareable",
        "oom_kill_disable: false",
        "tmpfs: /t:rw,noexec,nosuid",
      ),
    );
    const { TaskTemplate, Labels } = getSpec(workload);
    assert.equal(getWarnings(workload), "");
    assert.deepEqual(TaskTemplate, getSpec(await readCompose(app("tmpfs: /t"))).TaskTemplate);
    const exposed = parseExposedPorts(Labels[EXPOSED_PORTS_LABEL] ?? "");
    assert.deepEqual(exposed, ["80/tcp", "53/udp", "54/udp"]);
    assert.match(formatProject(workload.project, "yaml"), /action: rebuild/);
  });
});
