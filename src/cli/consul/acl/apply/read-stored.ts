// Reads the cluster's policies, roles and binding rules.
import pMap from "p-map";
import type { Client } from "../../../../api/client/index.ts";
import { asJsonObject, asJsonObjects, type JsonObject } from "../../../../lib/util/json.ts";
import { decodeBindingRule, decodePolicy, decodeRole } from "../../../../model/index.ts";
import { toDisplayText } from "../format.ts";
import type { AclDefinition } from "./definitions.ts";

const CONCURRENT_READS = 8;

export interface StoredObject {
  readonly id: string;
  readonly modifyIndex: number;
  readonly definition: AclDefinition;
}

export async function readStoredObjects(client: Client): Promise<readonly StoredObject[]> {
  const list = async (name: string) => asJsonObjects(await client.json("GET", `/v1/acl/${name}`));
  // The list of policies omits their rules.
  const readPolicy = async ({ ID }: JsonObject): Promise<JsonObject> =>
    asJsonObject(
      await client.json("GET", `/v1/acl/policy/${encodeURIComponent(toDisplayText(ID))}`),
    );
  const policies = await pMap(await list("policies"), readPolicy, {
    concurrency: CONCURRENT_READS,
  });
  const convert = (rows: readonly JsonObject[], toDefinition: (row: JsonObject) => AclDefinition) =>
    rows.map((row) => ({
      id: toDisplayText(row["ID"]),
      modifyIndex: Number(row["ModifyIndex"]),
      definition: toDefinition(row),
    }));
  return [
    ...convert(policies, toPolicy),
    ...convert(await list("roles"), toRole),
    ...convert(await list("binding-rules"), toBindingRule),
  ];
}

function toPolicy(row: JsonObject): AclDefinition {
  const { name, description, datacenters, rules } = decodePolicy(row);
  return { kind: "policy", name, description, datacenters, rules };
}

function toRole(row: JsonObject): AclDefinition {
  const { id, policies, templatedPolicies = [], ...role } = decodeRole(row);
  return { kind: "role", ...role, policies: policies.map(({ name }) => name), templatedPolicies };
}

function toBindingRule(row: JsonObject): AclDefinition {
  const { id, description: name, bindVariable = "", ...rule } = decodeBindingRule(row);
  return { kind: "binding-rule", name, ...rule, bindVariable };
}
