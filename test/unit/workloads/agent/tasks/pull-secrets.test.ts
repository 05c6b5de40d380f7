import assert from "node:assert/strict";
import { it } from "node:test";
import type { DockerRequest } from "../../../../../src/lib/docker-client/index.ts";
import {
  ImagePuller,
  type ImagePullerOptions,
} from "../../../../../src/workloads/agent/tasks/docker/images.ts";
import { listRegistryAuths } from "../../../../../src/workloads/agent/tasks/docker/registry-auth.ts";
import { task } from "./servers.ts";
import { dataRow } from "./supervised.ts";

it("tries each matching pull secret until the registry accepts one", async () => {
  const tried: string[] = [];
  const engine = {
    call: async () => ({ status: 404, body: Buffer.from("{}") }),
    request: async ({ headers }: DockerRequest) => {
      const auth = Buffer.from(String(headers?.["X-Registry-Auth"]), "base64url");
      tried.push(JSON.parse(auth.toString()).username);
      return { body: Buffer.from(tried.at(-1) === "new" ? "" : '{"error":"access denied"}') };
    },
  };
  const names = ["old", "new", "spare"];
  const secrets = names.map((username) =>
    dataRow(username, { config: JSON.stringify({ "registry.invalid": { username } }) }),
  );
  const image = "registry.invalid/app";
  const spec = {
    Image: image,
    PullSecrets: names.map((Name) => ({ Kind: "secret", Name }) as const),
  };
  const work = { task: task(spec), assigned: { secrets, configs: [], networks: [] } };
  const options = { engine, pulledImages: { recordPull: async () => undefined } };
  const puller = new ImagePuller(options as unknown as ImagePullerOptions);
  const request = { image, auths: listRegistryAuths(work, spec) };
  assert.equal(await puller.pullFor(work.task, request, new AbortController().signal), undefined);
  assert.deepEqual(tried, ["old", "new"]);
});
