import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import {
  createTempDirectory,
  isAlive,
  RunningProgram,
  removeDirectory,
} from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

interface TaskStatus {
  readonly State: string;
  readonly ContainerStatus?: { readonly PID: number; readonly ExitCode: number };
}

interface Service {
  readonly Spec: object;
  readonly Version: { readonly Index: number };
}

describe("process tasks", { timeout: 300_000 }, () => {
  it(`started by ${PREVIOUS_BUILD} survive an upgrade and a service update, report their exit codes, and can be stopped`, async (t) => {
    const previous = await oldProgram(t, PREVIOUS_BUILD);
    if (previous === undefined) return;
    const directory = createTempDirectory("adoption");
    const address = `${await freeLoopback()}.1`;
    const args = [
      "agent",
      "-server",
      "-bootstrap",
      `-data-dir=${directory}/data`,
      `-bind=${address}`,
      `-client=${address}`,
      "-engine=none",
    ];
    const start = (command: string) =>
      new RunningProgram({
        command,
        args: [...args, "-enable-process-tasks"],
        logFile: join(directory, "log"),
      });
    const api = (path: string, init?: RequestInit) =>
      fetch(`http://${address}:8500/v1/engine/${path}`, init);
    const getTaskStatuses = async (service: string): Promise<readonly TaskStatus[]> => {
      const response = await api(`tasks?filters=${JSON.stringify({ service: [service] })}`);
      return ((await response.json()) as readonly { readonly Status: TaskStatus }[]).map(
        ({ Status }) => Status,
      );
    };
    const create = async (name: string, script: string): Promise<number> => {
      const container = {
        Image: "process",
        Args: ["/bin/sh", "-c", script],
        Env: ["PATH=/nowhere"],
        StopGracePeriod: 1e8,
      };
      const body = JSON.stringify({
        Name: name,
        TaskTemplate: { ContainerSpec: container, RestartPolicy: { Condition: "none" } },
      });
      await until(
        `${name} is created`,
        async () =>
          (
            await api("services/create", {
              method: "POST",
              body,
              headers: { "Content-Type": "application/json" },
            })
          ).ok,
      );
      const pid = await until(
        `${name} runs`,
        async () => (await getTaskStatuses(name))[0]?.ContainerStatus?.PID || undefined,
      );
      t.after(() => void (isAlive(pid) && process.kill(pid, "SIGKILL")));
      return pid;
    };

    let agent = start(previous);
    t.after(async () => {
      await agent.terminate();
      removeDirectory(directory);
    });
    const stubborn = await create("stubborn", "trap '' TERM; exec /usr/bin/env -i /bin/sleep 1000");
    const job = await create("job", "trap 'exit 7' USR1; while :; do /bin/sleep 0.1; done");
    await agent.terminate();
    agent = start(PROGRAM);

    await until("both tasks are registered again", async () => {
      const services = (await (
        await fetch(`http://${address}:8500/v1/agent/services`)
      ).json()) as object;
      return Object.keys(services).length === 2;
    });
    await until("the service accepts a new label", async () => {
      const { Spec, Version } = (await (await api("services/stubborn")).json()) as Service;
      const body = JSON.stringify({ ...Spec, Labels: { edited: "yes" } });
      return (
        await api(`services/stubborn/update?version=${Version.Index}`, { method: "POST", body })
      ).ok;
    });
    process.kill(job, "SIGUSR1");
    const ended = await until("the job has ended", async () =>
      (await getTaskStatuses("job")).find(({ State }) => State === "failed"),
    );
    assert.equal(ended.ContainerStatus?.ExitCode, 7);
    assert.deepEqual(
      (await getTaskStatuses("stubborn")).map(({ State, ContainerStatus }) => [
        State,
        ContainerStatus?.PID,
      ]),
      [["running", stubborn]],
    );
    assert(isAlive(stubborn));
    await api("services/stubborn", { method: "DELETE" });
    await until("the process is killed", () => !isAlive(stubborn));
  });
});
