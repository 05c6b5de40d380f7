import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import type { RpcBackend } from "../../../../../src/model/index.ts";
import { TASK_ID_ANNOTATION } from "../../../../../src/model/kubernetes/index.ts";
import type { StreamFrame, StreamRequest } from "../../../../../src/model/workload/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { buildPodSpec, CORE, TestApi } from "../../../../support/kubernetes-api.ts";
import { until } from "../../../../support/until.ts";
import { TestCluster } from "../../../server/cluster.ts";

const POD = `${CORE}/pods/echo`;
const EXEC = `${POD}/exec?command=cat&stdin=1&stdout=1`;

/** Replaces the streams to tasks with one that echoes its first input, and exits with status 3. */
function withEchoStreams(backend: RpcBackend): RpcBackend {
  const output: StreamFrame[] = [];
  const exit = { kind: "exit", code: 3 } as const;
  const call = async (
    method: string,
    input: { request: StreamRequest; frames: StreamFrame[] },
    ...rest: unknown[]
  ) => {
    switch (method) {
      case "Stream.Open":
        output.push({ kind: "ready" });
        if (input.request.action.kind === "logs")
          output.push({ kind: "data", data: Buffer.from("log") }, exit);
        return "key";
      case "Stream.Send":
        return output.push(...input.frames, exit);
      case "Stream.Receive":
        await until("the task has output", () => output.length > 0, undefined, 1);
        return { frames: output.splice(0), isClosed: false };
      case "Stream.KeepAlive":
        return new Promise(() => undefined);
      case "Stream.Close":
        return undefined;
      default:
        return Reflect.apply(backend.call, backend, [method, input, ...rest]);
    }
  };
  return Object({ call });
}

describe("connections to the Kubernetes API", { timeout: 60_000 }, () => {
  let cluster: TestCluster;
  let api: TestApi;
  before(async () => {
    cluster = await TestCluster.start(1, undefined, { orchestrator: createOrchestrator });
    api = await TestApi.start(cluster.leader, undefined, withEchoStreams(cluster.leader.backend));
    await api.create(`${CORE}/pods`, { metadata: { name: "echo" }, spec: buildPodSpec() });
    await until("the pod has a task", async () =>
      JSON.stringify(await api.send("GET", POD)).includes(TASK_ID_ANNOTATION),
    );
  });
  after(async () => {
    await api[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  /** Sends one message, and returns those that arrive until the server closes the connection. */
  async function exchange(path: string, protocol: string, input?: string): Promise<string[]> {
    const socket = api.openWebSocket(path, protocol ? [protocol] : []);
    const messages: string[] = [];
    socket.on("message", (data) => messages.push(String(data)));
    if (input !== undefined) socket.on("open", () => socket.send(input));
    assert.equal((await once(socket, "close"))[0], 1000);
    return messages;
  }

  it("serve exec in each protocol, with a Status from version 4", async () => {
    const failure = "command terminated with non-zero exit code: 3";
    for (const protocol of ["", "channel.k8s.io"])
      assert.deepEqual(await exchange(EXEC, protocol, "\0a"), ["\x01", "\x01a", `\x03${failure}`]);
    assert.deepEqual(await exchange(EXEC, "base64.channel.k8s.io", "0YQ=="), [
      "1",
      "1YQ==",
      `3${btoa(failure)}`,
    ]);
    for (const protocol of ["v4.channel.k8s.io", "v5.channel.k8s.io"]) {
      const [, , status = ""] = await exchange(EXEC, protocol, "\0a");
      assert.equal(JSON.parse(status.slice(1)).reason, "NonZeroExitCode");
    }
    assert.equal(api.auditRecords.filter(({ status }) => status === 101).length, 5);
  });

  it("forward a port without a subprotocol, and in base64", async () => {
    const path = `${POD}/portforward?ports=80`;
    assert.deepEqual(await exchange(path, "", "\0a"), ["\0P\0", "\x01P\0", "\0a"]);
    assert.deepEqual(await exchange(path, "v4.base64.channel.k8s.io", "0YQ=="), [
      "0UAA=",
      "1UAA=",
      "0YQ==",
    ]);
  });

  it("serve logs over a WebSocket", async () => {
    for (const protocol of ["", "binary.k8s.io"])
      assert.deepEqual(await exchange(`${POD}/log`, protocol), ["log"]);
    assert.deepEqual(await exchange(`${POD}/log`, "base64.binary.k8s.io"), [btoa("log")]);
  });

  it("send each watch event as a message to a client whose token is a subprotocol", async () => {
    for (const name of ["a", "b"]) await api.create(`${CORE}/secrets`, { metadata: { name } });
    const open = (token: string) => {
      const bearer = `base64url.bearer.authorization.k8s.io.${Buffer.from(token).toString("base64url")}`;
      return api.openWebSocket(`${CORE}/secrets?watch=1`, [bearer, "base64.binary.k8s.io"], {});
    };
    await assert.rejects(once(open("wrong"), "open"), /401/);
    const [socket, names] = [open(api.token), [] as string[]];
    socket.on("message", (data) => names.push(JSON.parse(String(data)).object.metadata.name));
    await until("both events arrive", () => names.join() === "a,b");
    assert.equal(socket.protocol, "base64.binary.k8s.io");
    socket.close();
  });

  it("refuse an unknown protocol, an invalid handshake and the upgrade of a write", async () => {
    await assert.rejects(exchange(EXEC, "v9.channel.k8s.io"), /400/);
    const headers = { connection: "upgrade", upgrade: "websocket" };
    assert.match(String((await api.send("GET", EXEC, undefined, headers)).at("message")), /Key/);
    assert.equal((await api.send("DELETE", POD, undefined, headers)).status, 405);
  });

  it("are closed if an upgrade follows a request that has no response yet", async () => {
    const head = "GET /version HTTP/1.1\r\nHost: a\r\n";
    const socket = api.openConnection().on("error", () => undefined);
    socket.resume().write(`${head}\r\n${head}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`);
    await until("the connection is closed", () => socket.closed);
    assert.equal((await api.send("GET", "/version")).status, 200);
  });

  it("stay open for 90 seconds while they are idle", async () => {
    assert.equal((await api.send("GET", "/version")).headers["keep-alive"], "timeout=90");
  });
});
