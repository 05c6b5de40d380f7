import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { createKubernetesMethod } from "../../../../src/server/auth-methods/kubernetes.ts";
import { EXPIRED_CERT, SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../../support/tls.ts";

const REVIEWS: Readonly<Record<string, object>> = {
  pod: { authenticated: true, user: { username: "system:serviceaccount:shop:web", uid: "u1" } },
  person: { authenticated: true, user: { username: "bob" } },
};

describe("Kubernetes auth method", () => {
  const server = createServer({ cert: SERVER_CERT, key: SERVER_KEY }, (request, response) => {
    void text(request).then((body) => {
      const { spec } = JSON.parse(body) as { readonly spec: { readonly token: string } };
      const isReview =
        request.url === "/apis/authentication.k8s.io/v1/tokenreviews" &&
        request.headers.authorization === "Bearer reviewer";
      response
        .writeHead(isReview ? 201 : 401, { Connection: "close" })
        .end(JSON.stringify({ status: REVIEWS[spec.token] ?? {} }));
    });
  });
  before(() => once(server.listen(0, "127.0.0.1"), "listening"));
  after(() => server.close());
  const login = (token: string, CACert = TEST_CA_CERT): Promise<unknown> =>
    createKubernetesMethod(new NodeOutboundHttpClient()).authenticate(
      {
        Host: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
        CACert,
        ServiceAccountJWT: "reviewer",
      },
      token,
    );

  it("returns the service account from the TokenReview response", async () => {
    assert.deepEqual(await login("pod"), { namespace: "shop", name: "web", uid: "u1" });
  });

  it("rejects an unknown token, a regular user and a cluster with an untrusted CA", async () => {
    for (const token of ["unknown", "person"])
      await assert.rejects(login(token), /does not know this service account/);
    await assert.rejects(login("pod", EXPIRED_CERT), /certificate/);
  });
});
