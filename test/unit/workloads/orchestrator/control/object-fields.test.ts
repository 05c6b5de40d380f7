import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createCa } from "../../../../../src/lib/pki/index.ts";
import type { GoSchema } from "../../../../../src/workloads/api/docker/swarm/schemas/go-schema.ts";
import * as schemas from "../../../../../src/workloads/api/docker/swarm/schemas/objects.ts";
import { requireCluster } from "../../../../../src/workloads/orchestrator/index.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { ApiSwarm, type JsonResponse, minimalService } from "./support.ts";

type Json = Readonly<Record<string, unknown>>;
type Outcome = "stored" | "warned" | "refused";

interface RequestBody {
  readonly schema: GoSchema<unknown>;
  /** The required fields. */
  readonly base: Json;
  /** Returns the path to send the body to, and a function that reads the stored spec. */
  readonly prepare: (swarm: ApiSwarm) => Promise<readonly [string, () => unknown]>;
  /** Every field of Engine API 1.52, grouped by what happens when it is set. */
  readonly fields: Readonly<Record<Outcome, readonly Json[]>>;
  /** Fields that are not part of the stored spec. */
  readonly unstored?: readonly string[];
}

const HOUR = 3600e9;
const PAIRS = { a: "b" };
const UNKNOWN = { Lables: PAIRS };
const DATA = { Name: "data", Data: "YQ==" };
const DRIVER = { Name: "golang", Options: PAIRS };
const SUBNET = { Subnet: "10.9.0.0/24", IPRange: "10.9.0.0/25", Gateway: "10.9.0.1" };

function describeData(kind: "secret" | "config", verb: "create" | "update"): RequestBody {
  const isCreate = verb === "create";
  const drivers = kind === "secret" ? [{ Driver: DRIVER }] : [];
  return {
    schema: kind === "secret" ? schemas.secretSpecGoSchema : schemas.configSpecGoSchema,
    base: DATA,
    async prepare(swarm) {
      const read = () => [...swarm.view[`${kind}s`].entries()][0]?.[1];
      if (isCreate) return [`/${kind}s/create`, () => read()?.spec];
      await swarm.requestOk(`POST /${kind}s/create`, DATA);
      return [`/${kind}s/data/update?version=${read()?.modifyIndex}`, () => read()?.spec];
    },
    fields: {
      stored: [{ Labels: PAIRS }, ...(isCreate ? [DATA, { Templating: { Name: "golang" } }] : [])],
      warned: [UNKNOWN, { Templating: DRIVER }, ...(isCreate ? [] : drivers)],
      refused: isCreate ? drivers : [{ Name: "other" }, { Data: "Yg==" }],
    },
  };
}

const BODIES: Readonly<Record<string, RequestBody>> = {
  "network create": {
    schema: schemas.networkCreateRequestSchema,
    base: { Name: "net", Driver: "overlay" },
    prepare: async (swarm) => [
      "/networks/create",
      () => swarm.view.networks.get(swarm.view.idOf("networks", "net") ?? "")?.spec,
    ],
    // `CheckDuplicate` is deprecated and has no effect, because network names are always unique.
    unstored: ["CheckDuplicate"],
    fields: {
      stored: [
        { Labels: PAIRS, Internal: true, Attachable: true, EnableIPv6: true },
        { Ingress: true },
        { Options: { encrypted: "" } },
        { IPAM: { Driver: "default", Config: [SUBNET] } },
      ],
      warned: [
        UNKNOWN,
        { Scope: "global" },
        { ConfigOnly: true },
        { ConfigFrom: { Network: "a" } },
        { Options: PAIRS },
        { IPAM: { Options: PAIRS } },
        { IPAM: { Config: [{ ...SUBNET, AuxiliaryAddresses: { a: "10.9.0.2" } }] } },
      ],
      refused: [{ Scope: "local" }, { EnableIPv4: false }, { IPAM: { Driver: "other" } }],
    },
  },
  "secret create": describeData("secret", "create"),
  "secret update": describeData("secret", "update"),
  "config create": describeData("config", "create"),
  "config update": describeData("config", "update"),
  "node update": {
    schema: schemas.nodeSpecGoSchema,
    base: { Role: "worker", Availability: "active" },
    async prepare(swarm) {
      swarm.addNode("n1");
      const read = () => [...swarm.view.nodes.entries()][0]?.[1];
      return [`/nodes/${read()?.id}/update?version=${read()?.modifyIndex}`, () => read()?.spec];
    },
    fields: {
      stored: [{ Name: "a", Labels: PAIRS, Role: "manager", Availability: "drain" }],
      warned: [UNKNOWN],
      refused: [{ Role: "boss" }],
    },
  },
  "swarm update": {
    schema: schemas.swarmSpecUpdateSchema,
    base: {},
    async prepare(swarm) {
      // Store a real CA, because rotating the CA requires one.
      const authority = await createCa("swarm-ca", swarm.clock.wall());
      const put = { ...omitStoreMetadata(requireCluster(swarm.view)), authority };
      swarm.write([{ table: "clusters", seen: undefined, put }]);
      const read = () => requireCluster(swarm.view);
      return [`/swarm/update?version=${read().modifyIndex}`, () => read().spec];
    },
    unstored: ["NewUnlockKey"],
    fields: {
      stored: [
        {
          Labels: PAIRS,
          Orchestration: { TaskHistoryRetentionLimit: 2 },
          Dispatcher: { HeartbeatPeriod: 9e9 },
          CAConfig: { NodeCertExpiry: 2 * HOUR, ForceRotate: 1 },
          EncryptionConfig: { AutoLockManagers: true },
        },
      ],
      warned: [
        UNKNOWN,
        { TaskDefaults: { LogDriver: DRIVER } },
        ...[
          "SnapshotInterval",
          "KeepOldSnapshots",
          "LogEntriesForSlowFollowers",
          "ElectionTick",
          "HeartbeatTick",
        ].map((name) => ({ Raft: { [name]: 7 } })),
      ],
      refused: [
        { Name: "other" },
        { CAConfig: { SigningCACert: "a" } },
        { CAConfig: { SigningCAKey: "a" } },
        {
          CAConfig: { ExternalCAs: [{ Protocol: "cfssl", URL: "a", Options: PAIRS, CACert: "a" }] },
        },
      ],
    },
  },
};

/** Lists the dotted path of each value in a document. List positions are omitted. */
function listValues(value: unknown, path = ""): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listValues(item, path));
  if (typeof value !== "object" || value === null) return [`${path}.=${value}`];
  return Object.entries(value).flatMap(([name, member]) => listValues(member, `${path}.${name}`));
}

function listFields({ fields, element }: GoSchema<unknown>, path = ""): string[] {
  if (element !== undefined) return listFields(element, path);
  if (fields === undefined) return [`${path}.`];
  return [...fields].flatMap(([name, schema]) => listFields(schema, `${path}.${name}`));
}

async function findOutcome({ base, prepare }: RequestBody, sample: Json): Promise<string> {
  await using swarm = new ApiSwarm();
  swarm.addCluster();
  const [path, read] = await prepare(swarm);
  const request = { ...base, ...sample };
  const { status, body } = await swarm.request(`POST ${path}`, request, { version: "1.52" });
  if (status >= 400) return "refused";
  const { Warning, Warnings } = (body ?? {}) as JsonResponse;
  if (Warning || Warnings) return "warned";
  const stored = listValues(read());
  return listValues(sample).every((value) => stored.includes(value)) ? "stored" : "dropped";
}

describe("the fields of the Engine API", () => {
  for (const [name, body] of Object.entries(BODIES))
    it(`are each stored, reported in a warning or rejected in a "${name}" request`, async () => {
      const { schema, base, fields, unstored = [] } = body;
      const sent = [...listValues([base, fields.stored, fields.warned, fields.refused])];
      const covered = [...sent, ...unstored.map((field) => `.${field}.`)];
      const untested = listFields(schema).filter((at) => !covered.some((v) => v.startsWith(at)));
      assert.deepEqual(untested, []);
      for (const [outcome, samples] of Object.entries(fields))
        for (const sample of samples)
          assert.equal(await findOutcome(body, sample), outcome, JSON.stringify(sample));
    });

  it("include a network's IP address usage in API version 1.52 and later", async () => {
    await using swarm = new ApiSwarm();
    swarm.addCluster();
    const network = { Name: "net", Driver: "overlay", IPAM: { Config: [SUBNET] } };
    await swarm.requestOk("POST /networks/create", network);
    const TaskTemplate = { ContainerSpec: { Image: "idle:1" }, Networks: [{ Target: "net" }] };
    await swarm.requestOk("POST /services/create", minimalService("web", { TaskTemplate }));
    await swarm.run(1000);
    const inspect = async (version: string) =>
      ((await swarm.request("GET /networks/net", undefined, { version })).body as Json)["Status"];
    // Four addresses are in use: the network, broadcast and gateway addresses, and the service's
    // virtual IP.
    const Subnets = { [SUBNET.Subnet]: { IPsInUse: 4, DynamicIPsAvailable: 125 } };
    assert.deepEqual(await inspect("1.52"), { IPAM: { Subnets } });
    assert.equal(await inspect("1.51"), undefined);
  });
});
