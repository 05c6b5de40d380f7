import assert from "node:assert/strict";
import { it } from "node:test";
import { buildLaunchCommand } from "../../../src/lib/platform/process/process-launch.ts";
import { inNamespace, shell } from "../../support/in-namespace.ts";

inNamespace("a host with BusyBox's setpriv", { file: import.meta.url, tools: ["busybox"] }, () => {
  it("refuses a process of another user until util-linux is installed", async () => {
    const user = { name: "nobody", uid: 65534, gid: 65534, groups: [], home: "/" };
    const build = () => buildLaunchCommand(["id", "-u"], {}, { user, workingDirectory: "/" });
    shell('mount --bind "$(command -v busybox)" /usr/bin/setpriv');
    await assert.rejects(build(), /Install the setpriv of util-linux/);
    shell("umount /usr/bin/setpriv");
    assert.ok((await build()).argv.includes("--reuid=65534"));
  });
});
