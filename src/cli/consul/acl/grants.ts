import type { JsonObject } from "../../../lib/util/json.ts";
import type { FlagSpec, Flags } from "../../flags.ts";

const many = (name: string, help: string): FlagSpec => ({ name, kind: "strings", value: "value", help: `${help} May be given several times.` });

/** What a role or a token is to grant. */
export const GRANT_FLAGS: readonly FlagSpec[] = [
  many("policy-id", "ID of a policy to grant."),
  many("policy-name", "Name of a policy to grant."),
  many("service-identity", "A service to stand for: NAME, or NAME:DATACENTER1,DATACENTER2."),
  many("node-identity", "A node to stand for: NAME:DATACENTER."),
];
export const ROLE_FLAGS: readonly FlagSpec[] = [many("role-id", "ID of a role to grant."), many("role-name", "Name of a role to grant.")];

/** The members of a body that the flags ask for. */
export function grantsOf(flags: Flags): JsonObject {
  const links = (kind: string): JsonObject[] => [
    ...flags.strings(`${kind}-id`).map((id) => ({ ID: id })),
    ...flags.strings(`${kind}-name`).map((name) => ({ Name: name })),
  ];
  return {
    Policies: links("policy"),
    Roles: links("role"),
    ServiceIdentities: flags.strings("service-identity").map((text) => {
      const [name = "", where = ""] = text.split(":");
      return { ServiceName: name, Datacenters: where === "" ? [] : where.split(",") };
    }),
    NodeIdentities: flags.strings("node-identity").map((text) => {
      const [name = "", where = ""] = text.split(":");
      return { NodeName: name, Datacenter: where };
    }),
  };
}

export function grantsNothing(grants: JsonObject): boolean {
  return Object.values(grants).every((list) => Array.isArray(list) && list.length === 0);
}
