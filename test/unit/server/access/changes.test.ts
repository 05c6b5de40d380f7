import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ChangeSubject } from "../../../../src/model/index.ts";
import { LOG_VERSION } from "../../../../src/model/index.ts";
import type { AnyKubeObject } from "../../../../src/model/kubernetes/index.ts";
import { AclEnforcer } from "../../../../src/server/access/access.ts";
import { readChanges } from "../../../../src/server/endpoints/changes.ts";
import {
  readResourceChanges,
  readResources,
} from "../../../../src/server/workloads/endpoints/resources.ts";
import { READ } from "../cluster.ts";
import { key, SESSION, StoreHarness } from "../state/harness.ts";
import { putPolicy, putToken } from "./acl-store.ts";

const WEB = { kind: "service", service: "web" } as const;
const APP = { kind: "kv", prefix: key("app/") } as const;
const NODE_RULE = 'node "n1" { policy = "read" }\n';
const SERVICE_RULE = 'service_prefix "" { policy = "read" }\n';
const KEY_RULES = 'key_prefix "" { policy = "read" }\nkey_prefix "app/secret" { policy = "deny" }';

/** Returns a store, and functions that read a subject's changes with a token that has `rules`. */
function createStore(subject: ChangeSubject, rules: string, needsKeyList = false) {
  const harness = new StoreHarness();
  const state = harness.store;
  const writeAcl = (change: ReturnType<typeof putToken>) =>
    harness.run("acl.write", { changes: [change], whole: true, at: 0 });
  harness.run("version.raise", { version: LOG_VERSION });
  harness.node();
  writeAcl(putPolicy("p", rules));
  writeAcl(putToken("t", { policies: [{ id: "p" }] }));
  const settings = { enabled: true, defaultPolicy: "deny", needsKeyList, datacenter: "" } as const;
  const access = new AclEnforcer({ state, settings, wall: () => 0 });
  const start = state.lastIndex;
  const read = (after = start, permissions?: string) => {
    const request = { subject, after, permissions, options: { ...READ, token: "secret of t" } };
    return access.guard("Changes.Read", request, (watch, _page, requester) =>
      readChanges(state, request, watch, requester),
    )().value;
  };
  const listOps = (after = start) => read(after).events.flatMap(({ ops }) => ops);
  return { harness, access, start, writeAcl, read, listOps };
}

describe("the changes of a service", () => {
  for (const [title, rules, expected] of [
    [
      "are shown with node:read and service:read",
      NODE_RULE + SERVICE_RULE,
      ["set", "delete-instance"],
    ],
    ["are hidden without node:read", SERVICE_RULE, []],
    ["are hidden without service:read", NODE_RULE, []],
  ] as const)
    it(title, () => {
      const { harness, listOps } = createStore(WEB, rules);
      harness.service("db", { service: "db" });
      harness.set("web");
      harness.service("web", { service: "web" });
      harness.run("catalog.deregister", { node: "n1", serviceId: "web", checkId: "" });
      assert.deepEqual(
        listOps().map(({ op }) => op),
        expected,
      );
    });
});

describe("the changes of a prefix", () => {
  it("include only its readable keys", () => {
    const { harness, read } = createStore(APP, KEY_RULES);
    harness.service("web");
    for (const name of ["app/secret", "other", "app/a"]) {
      harness.set(name);
      harness.remove(name);
    }
    const events = read().events.map(({ ops }) => ops.map(({ op }) => op));
    assert.deepEqual(events, [["set"], ["delete-key"]]);
  });

  for (const [keys, deleted, shown] of [
    [["app/secret/a", "app/z"], "app/secret/", []],
    [["app/secret/a", "b"], "", []],
    [["other/a"], "other/", []],
    [["app/secret/a", "app/z"], "", ["app/"]],
    [["app/dir/a"], "app/dir/", ["app/dir/"]],
  ] as const)
    it(`report [${shown}] when "${deleted}" is deleted from ${keys.join(" and ")}`, () => {
      const { harness, listOps } = createStore(APP, KEY_RULES);
      for (const name of keys) harness.set(name);
      const after = harness.store.lastIndex;
      harness.write({ verb: "delete-tree", prefix: key(deleted) });
      harness.set("app/secret");
      assert.deepEqual(
        listOps(after),
        shown.map((prefix) => ({ op: "delete-tree", prefix })),
      );
    });

  for (const [name, reset] of [
    ["app/a", "too-old"],
    ["app/secret", undefined],
  ] as const)
    it(`${reset ? "start over" : "continue"} after a purge of ${name}`, () => {
      const { harness, read } = createStore(APP, KEY_RULES);
      harness.set(name, "password");
      harness.run("history.purge", { key: key(name), recurse: false });
      assert.deepEqual([read().reset, read().events], [reset, []]);
    });

  for (const [purged, reset] of [
    ["app/a", "too-old"],
    ["", "too-old"],
    ["other/", undefined],
  ] as const)
    it(`${reset ? "withhold" : "include"} the values of a deleted tree after a purge of "${purged}"`, () => {
      const { harness, read, listOps } = createStore({ ...APP, withPrevious: true }, KEY_RULES);
      harness.set("app/a", "password");
      const after = harness.store.lastIndex;
      harness.write({ verb: "delete-tree", prefix: APP.prefix });
      harness.run("history.purge", { key: key(purged), recurse: true });
      assert.equal(read(after).reset, reset);
      assert.equal(listOps(after).length, reset ? 0 : 1);
    });

  for (const withPrevious of [false, true])
    it(`report the cause of a deletion ${withPrevious ? "with" : "without"} the previous entry`, () => {
      const { harness, listOps } = createStore({ ...APP, withPrevious }, KEY_RULES);
      harness.session({ behavior: "delete" });
      harness.lock("app/a");
      const previous = harness.store.kv.get(key("app/a")).value;
      harness.run("session.destroy", { id: SESSION });
      const deletion = { op: "delete-key", key: "app/a", cause: "session" };
      assert.deepEqual(listOps().at(-1), withPrevious ? { ...deletion, previous } : deletion);
    });

  it("start over after an edit of the token's policy, but not of another", () => {
    const { start, writeAcl, read } = createStore(APP, KEY_RULES);
    const { permissions, reset } = read(0);
    assert.equal(reset, "start");
    const listResets = () => [read().reset, read(start, permissions).reset];
    writeAcl(putPolicy("other"));
    assert.deepEqual(listResets(), [undefined, undefined]);
    writeAcl(putPolicy("p"));
    assert.deepEqual(listResets(), ["permissions", "permissions"]);
  });

  it("come in pages that omit and repeat nothing", () => {
    const { harness, read } = createStore(APP, KEY_RULES);
    for (const name of ["a", "b", "c"]) harness.set(`app/${name}`, "x".repeat(200_000));
    const first = read();
    assert.deepEqual([first.events.length, read(first.index).events.length], [2, 1]);
  });

  it("need list access with enable_key_list_policy, unlike those of a service", () => {
    assert.throws(createStore(APP, KEY_RULES, true).read, { code: "permission-denied" });
    assert.deepEqual(createStore(APP, 'key_prefix "app/" { policy = "list" }', true).listOps(), []);
    assert.deepEqual(createStore(WEB, "", true).listOps(), []);
  });
});

describe("a Kubernetes watch of all namespaces", () => {
  const grant = (name: string, access: string) =>
    `kubernetes_namespace "${name}" { policy = "${access}" }`;

  for (const kind of ["ConfigMap", "Secret"] as const)
    it(`shows the same ${kind}s as a list, also after an edit of the policy`, () => {
      const { harness, access, start, writeAcl } = createStore(APP, grant("a", "write"));
      const options = { ...READ, token: "secret of t", minIndex: start };
      const request = { target: { kind, namespace: "", name: "" }, options };
      const watch = access.guard("Kubernetes.Changes", request, () =>
        readResourceChanges(harness.store, request),
      );
      const list = access.guard("Kubernetes.List", request, () =>
        readResources(harness.store, request),
      );
      const writeAndExpect = (name: string, expected: readonly string[]): void => {
        const changes = ["a", "b"].map((namespace) => {
          const metadata = { namespace, name, uid: namespace + name, creationTimestamp: "" };
          const put = {
            id: `${kind}/${namespace}/${name}`,
            object: { apiVersion: "v1", kind, metadata } as AnyKubeObject,
          };
          return { table: "resources", seen: undefined, put } as const;
        });
        harness.run("swarm.write", { changes, whole: true, at: 0 });
        const { rows } = list().value;
        assert.deepEqual(
          rows.map(({ object }) => object.metadata.uid),
          expected,
        );
        assert.deepEqual(
          watch().value.changes?.map(({ after }) => after),
          rows,
        );
      };
      writeAndExpect("1", ["a1"]);
      writeAcl(putPolicy("p", grant("b", "read")));
      // Reading a Secret needs write access.
      writeAndExpect("2", kind === "Secret" ? [] : ["b1", "b2"]);
    });
});
