import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { getNestedField } from "../../../../src/lib/util/objects.ts";
import { AuthorizerFactory } from "../../../../src/model/acl/index.ts";
import type { ObjectWritePrivileges } from "../../../../src/model/index.ts";
import { findMissingKeyAccess } from "../../../../src/model/key-access/index.ts";
import type { AnyKubeObject } from "../../../../src/model/kubernetes/index.ts";
import {
  CONTROL_METHODS,
  type ControlMethod,
  type Labels,
  parseKeyAccess,
  type TaskRow,
  unwrapControlResult,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  findApprovedKeyAccess,
  findTokenTask,
  issueTaskToken,
} from "../../../../src/server/workloads/access/task-signatures.ts";
import { findHookRefusal } from "../../../../src/workloads/orchestrator/control/backups/hooks.ts";
import {
  handleControlRequest,
  type PrivilegeCheck,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import {
  approveKeyAccess,
  listKeyAccessWarnings,
} from "../../../../src/workloads/orchestrator/kubernetes/registry/key-approval.ts";
import { FakeSwarm } from "../../workloads/orchestrator/support/fake-swarm.ts";

const LABELS = { "kvorum.keys.read": "shop/" };
const GRANT = { Read: ["shop/"], Write: [] };
const DENIED = { code: "permission-denied" };

function createSwarm(): FakeSwarm {
  const swarm = new FakeSwarm();
  swarm.raiseVersion();
  swarm.addCluster();
  return swarm;
}

describe("a declaration of keys", () => {
  const parse = (text: string) => parseKeyAccess({ "kvorum.keys.read": text });

  it("has one meaning in every spelling", () => {
    for (const text of ["a/,b/", " /b/, a/ ,", "a/\r\nb/\na/\n"])
      assert.deepEqual(parse(text), { value: { Read: ["a/", "b/"], Write: [] } });
    assert.deepEqual(parse(" , "), { value: undefined });
  });

  it("is invalid unless it lists prefixes", () => {
    for (const text of ["shop", "*/", "a/;b/", "a/,".repeat(65)]) assert.ok("error" in parse(text));
  });

  it("causes a warning if it is misspelled, or outside the pod template", () => {
    const warn = (outer: Labels, annotations: Labels): string => {
      const spec = { template: { metadata: { annotations } } };
      const job = { kind: "Job", metadata: { annotations: outer }, spec };
      return listKeyAccessWarnings(job as AnyKubeObject).join();
    };
    assert.equal(warn(LABELS, { ...LABELS, "kvorum.keys.approval": "x" }), "");
    assert.match(warn({}, { "kvorum.keys.reed": "a/" }), /Unknown annotation kvorum.keys.reed/);
    assert.match(warn(LABELS, {}), /move it to spec.template.metadata/);
  });

  it("needs a deployer with access to every key under them, and to sessions", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny" });
    const findMissing = (more: string, Write: string[] = [], needsList = false): string => {
      const rules = ['key_prefix "é/" { policy = "read" }', more];
      const grants = { accessorId: "", isManagement: false, rules, services: [], nodes: [] };
      return findMissingKeyAccess(factory.create(grants), { Read: ["é/"], Write }, needsList) ?? "";
    };
    const writes = 'key_prefix "" { policy = "write" }';
    assert.equal(findMissing(""), "");
    assert.match(findMissing("", [], true), /"é\/": list/);
    assert.match(findMissing('key "é/a" { policy = "deny" }'), /é\/a/);
    assert.match(findMissing('key_prefix "é/a" { policy = "deny" }'), /é\/a/);
    assert.match(findMissing(writes, [""]), /"é\/": write/);
    assert.match(findMissing(writes, ["b/"]), /session/);
    assert.equal(findMissing(`${writes} session_prefix "" { policy = "write" }`, ["b/"]), "");
  });
});

describe("a service's access to keys", () => {
  const lackKeys: PrivilegeCheck = (privilege) => {
    if (privilege !== "host") throw new KvorumError("permission-denied", "Permission denied");
  };
  const buildSpec = (labels: Labels, task: object = {}, Replicas = 0) => ({
    Name: "web",
    Labels: labels,
    Mode: { Replicated: { Replicas } },
    TaskTemplate: { ContainerSpec: { Image: "process", Command: ["true"] }, ...task },
  });
  const getRow = ({ view }: FakeSwarm) =>
    view.services.get(view.idOf("services", "web") ?? "") ?? assert.fail("no service");
  const getGrant = (swarm: FakeSwarm) => getRow(swarm).spec.TaskTemplate.KeyAccess;
  async function call(
    { context }: Pick<FakeSwarm, "context">,
    method: ControlMethod,
    fields: object,
    check?: PrivilegeCheck,
  ): Promise<string> {
    const options = { datacenter: "", token: "" };
    const request = CONTROL_METHODS[method].request({ ...fields, options }, "request");
    const result = await handleControlRequest(context, method, request as never, check);
    return JSON.stringify(unwrapControlResult(result));
  }
  function update(swarm: FakeSwarm, fields: object, check?: PrivilegeCheck): Promise<string> {
    const target = { target: "web", version: getRow(swarm).modifyIndex, credentialsFrom: "spec" };
    return call(swarm, "Service.Update", { ...target, ...fields }, check);
  }

  it("is needed to create, edit and roll back the service, but not to scale it", async () => {
    await using swarm = createSwarm();
    const spec = buildSpec(LABELS);
    await assert.rejects(call(swarm, "Service.Create", { spec }, lackKeys), DENIED);
    await call(swarm, "Service.Create", { spec });
    const edited = buildSpec(LABELS, { ForceUpdate: 1 });
    await assert.rejects(update(swarm, { spec: edited }, lackKeys), DENIED);
    await update(swarm, { spec: buildSpec(LABELS, {}, 1) }, lackKeys);
    assert.deepEqual(getGrant(swarm), GRANT);
    await update(swarm, { spec: buildSpec({}) });
    assert.equal(getGrant(swarm), undefined);
    const rollback = { spec: buildSpec({}), rollback: "previous" };
    await assert.rejects(update(swarm, rollback, lackKeys), DENIED);
    await update(swarm, rollback);
    assert.deepEqual(getGrant(swarm), GRANT);
  });

  it("is needed to apply a project, which stays idempotent", async () => {
    await using swarm = createSwarm();
    const owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
    const apply = { namespace: "shop", owner, services: [buildSpec({ "kvorum.keys.read": "/" })] };
    await assert.rejects(call(swarm, "Workload.Apply", { apply }, lackKeys), DENIED);
    await call(swarm, "Workload.Apply", { apply });
    assert.match(await call(swarm, "Workload.Apply", { apply }), /"unchanged"/);
  });

  it("comes neither from a client's field nor from a label that predates the upgrade", async () => {
    await using swarm = createSwarm();
    await call(swarm, "Service.Create", { spec: buildSpec({}, { KeyAccess: GRANT }) });
    const row = getRow(swarm);
    const put = { ...row, spec: { ...row.spec, Labels: LABELS } };
    swarm.write([{ table: "services", seen: row.modifyIndex, put }]);
    assert.match(await update(swarm, { spec: buildSpec(LABELS, {}, 1) }), /predates the upgrade/);
    assert.deepEqual(getRow(swarm).spec.TaskTemplate, row.spec.TaskTemplate);
    assert.deepEqual([getGrant(swarm), swarm.view.cluster?.taskKey], [undefined, undefined]);
  });

  it("is refused for a container that has no overlay network", async () => {
    await using swarm = createSwarm();
    const spec = buildSpec(LABELS, { ContainerSpec: { Image: "idle:1" } });
    await assert.rejects(call(swarm, "Service.Create", { spec }), /overlay network/);
  });
});

describe("a pod template's access to keys", () => {
  const ACCOUNT = { allowsHost: true, isOperator: true, canRegister: () => true };
  const HOLDER = { ...ACCOUNT, findMissingKeyAccess: () => undefined };
  const OTHER = { ...ACCOUNT, findMissingKeyAccess: () => "shop/" };
  const PATHS = {
    Pod: [],
    Deployment: ["spec", "template"],
    CronJob: ["spec", "jobTemplate", "spec", "template"],
  };

  for (const [kind, path] of Object.entries<string[]>(PATHS)) {
    function build(annotations: Labels, image = "a"): AnyKubeObject {
      const metadata = { namespace: "shop", name: "web" };
      const pod = { metadata: { ...metadata, annotations }, spec: { containers: [{ image }] } };
      const fields = path.reduceRight<object>((inner, name) => ({ [name]: inner }), pod);
      return { kind, metadata, ...fields } as AnyKubeObject;
    }
    /** Returns the pod's annotations as they would be stored. */
    function write(
      swarm: FakeSwarm,
      privileges: ObjectWritePrivileges,
      object: AnyKubeObject,
      before?: AnyKubeObject,
    ): Labels {
      const result = approveKeyAccess(swarm.context, swarm.view, { object, before, privileges });
      swarm.write(result.changes);
      return getNestedField(result.object, [...path, "metadata.annotations"].join(".")) as Labels;
    }

    it(`is needed to create, copy or edit a ${kind}`, async () => {
      await using swarm = createSwarm();
      const signed = write(swarm, HOLDER, build(LABELS));
      assert.deepEqual(findApprovedKeyAccess(swarm.view, "shop", signed), GRANT);
      assert.equal(findApprovedKeyAccess(swarm.view, "blog", signed), undefined);
      const widened = { ...signed, "kvorum.keys.write": "shop/" };
      assert.equal(findApprovedKeyAccess(swarm.view, "shop", widened), undefined);
      for (const caller of [OTHER, ACCOUNT]) {
        for (const before of [undefined, build(LABELS), build(signed, "b")])
          assert.throws(() => write(swarm, caller, build(signed), before), /access to keys/);
        assert.deepEqual(write(swarm, caller, build(LABELS), build(signed)), signed);
      }
    });

    it(`does not come from the annotations of a ${kind} that predates the upgrade`, async () => {
      await using swarm = createSwarm();
      write(swarm, HOLDER, build(LABELS));
      const old = { ...LABELS, "kvorum.keys.approval": "true" };
      assert.deepEqual(write(swarm, HOLDER, build(old, "b"), build(old)), old);
      assert.equal(findApprovedKeyAccess(swarm.view, "shop", old), undefined);
    });
  }
});

describe("a task with access to keys", () => {
  const TASK = {
    nodeId: "n",
    spec: { KeyAccess: GRANT },
    networks: [],
    ports: [],
  } as unknown as TaskRow;
  const buildView = (desiredState: string, state: string, nodeState: string) =>
    ({
      cluster: { taskKey: "key" },
      tasks: new Map([["t", { ...TASK, desiredState, status: { state } }]]),
      nodes: new Map([["n", { status: { state: nodeState } }]]),
    }) as unknown as WorkloadStateView;

  it("keeps its token until it has ended, or was given up with its node", () => {
    const isValid = (...states: Parameters<typeof buildView>): boolean =>
      findTokenTask(buildView(...states), issueTaskToken("key", "t")) !== undefined;
    assert.equal(isValid("running", "running", "down"), true);
    assert.equal(isValid("shutdown", "running", "ready"), true);
    assert.equal(isValid("shutdown", "running", "down"), false);
    assert.equal(isValid("running", "failed", "ready"), false);
  });

  it("runs no hook that only a volume names", () => {
    const view = buildView("running", "running", "ready");
    assert.match(findHookRefusal(view, TASK, "kvorum.backup.hook", "env") ?? "", /access to keys/);
  });
});
