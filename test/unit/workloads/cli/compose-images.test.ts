import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import type { DockerCommandContext } from "../../../../src/cli/docker/command.ts";
import { resolveImages } from "../../../../src/workloads/cli/docker/compose/images.ts";
import { readCompose } from "../api/compose/support.ts";

interface Case {
  readonly image: string;
  readonly policy?: string;
  readonly named?: readonly string[];
  /** The digest of the tag in the local engine. */
  readonly local?: string;
}

/** Returns the digest that `up` picks if `old` is deployed and the registry has `new`. */
async function resolve({ image, policy, named = [], local }: Case): Promise<string | undefined> {
  const engine = createServer(({ url = "" }, response) => {
    const isMissing = url.includes("/images/") && local === undefined;
    const body = { Id: "id", RepoDigests: [`db@${local}`], Descriptor: { digest: "new" } };
    response.writeHead(isMissing ? 404 : 200, { "Api-Version": "1.41" }).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1");
  await once(engine, "listening");
  const env = { DOCKER_HOST: `tcp://127.0.0.1:${(engine.address() as AddressInfo).port}` };
  const call = {
    flags: { string: () => "" },
    terminal: { env },
  } as unknown as DockerCommandContext;
  const file = JSON.stringify({ services: { db: { image, pull_policy: policy } } });
  const images = await resolveImages(call, await readCompose(file), {
    resolve: "policy",
    named,
    build: "never",
    sendsAuth: false,
    deployed: new Map([["shop_db", { tag: image, reference: `${image}@old` }]]),
  }).finally(() => engine.close());
  return images.get("db")?.reference.split("@")[1];
}

describe("compose up, after a tag has moved", () => {
  for (const [title, expected, input] of [
    ["keeps the deployed image", "old", { image: "db:15" }],
    ["deploys the image that the user has pulled", "new", { image: "db:15", local: "new" }],
    ["ignores an outdated local image", "old", { image: "db:15", local: "older" }],
    ["obeys pull_policy: always", "new", { image: "db:15", policy: "always" }],
    ["follows the tag latest", "new", { image: "db" }],
    ["keeps the image of a mere dependency", "old", { image: "db", named: ["web"] }],
  ] as const)
    it(title, async () => assert.equal(await resolve(input), expected));
});

describe("compose up --pull always, without an engine that resolves the tag", () => {
  async function pull(reference?: string) {
    const call = {
      flags: { string: () => "" },
      terminal: { env: { DOCKER_HOST: "unix:///nonexistent/docker.sock" }, error: () => {} },
    } as unknown as DockerCommandContext;
    const file = JSON.stringify({ services: { db: { image: "db:15" } } });
    const images = await resolveImages(call, await readCompose(file), {
      resolve: "always",
      requiresNewest: true,
      build: "never",
      sendsAuth: false,
      deployed: new Map(reference ? [["shop_db", { tag: "db:15", reference }]] : []),
    });
    return images.get("db")?.reference;
  }

  it("fails instead of calling the deployed image up to date", async () => {
    for (const reference of ["db:15", "db:15@old"])
      await assert.rejects(pull(reference), /Cannot look for a newer db:15: .*omit --pull always/);
  });

  it("deploys a new service, whose nodes pull the tag", async () => {
    assert.equal(await pull(), "db:15");
  });
});
