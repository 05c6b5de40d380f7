import type { JsonValue } from "../../lib/util/json.ts";
import type { AclAuthMethodRow, AclPolicyRow } from "../acl.ts";
import type {
  AclRoleInput,
  AclTokenInput,
  BindingRuleInput,
  GrantsInput,
  LegacyTokenInput,
} from "../acl-calls.ts";
import type { Unstored } from "../changes.ts";
import {
  anything,
  bytes,
  type Decoded,
  decodeJson,
  duration,
  flag,
  index,
  JsonDecodeError,
  list,
  map,
  struct,
  text,
} from "./go-struct.ts";

const link = struct("structs.ACLTokenPolicyLink", { ID: text, Name: text });
const serviceIdentity = struct("structs.ACLServiceIdentity", {
  ServiceName: text,
  Datacenters: list(text, "string"),
});
const nodeIdentity = struct("structs.ACLNodeIdentity", { NodeName: text, Datacenter: text });
const granted = {
  Policies: list(link, "structs.ACLTokenPolicyLink"),
  ServiceIdentities: list(serviceIdentity, "*structs.ACLServiceIdentity"),
  NodeIdentities: list(nodeIdentity, "*structs.ACLNodeIdentity"),
};
const stored = { Hash: bytes, CreateIndex: index, ModifyIndex: index };

const tokenBody = struct("structs.ACLToken", {
  ID: text,
  AccessorID: text,
  SecretID: text,
  Description: text,
  ...granted,
  Roles: list(link, "structs.ACLTokenRoleLink"),
  Rules: text,
  Local: flag,
  AuthMethod: text,
  ExpirationTime: text,
  ExpirationTTL: duration,
  CreateTime: text,
  ...stored,
});
const policyBody = struct("structs.ACLPolicy", {
  ID: text,
  Name: text,
  Description: text,
  Rules: text,
  Datacenters: list(text, "string"),
  ...stored,
});
const roleBody = struct("structs.ACLRole", {
  ID: text,
  Name: text,
  Description: text,
  ...granted,
  ...stored,
});
const methodBody = struct("structs.ACLAuthMethod", {
  Name: text,
  Type: text,
  DisplayName: text,
  Description: text,
  MaxTokenTTL: duration,
  TokenLocality: text,
  Config: map(anything, "interface {}"),
  CreateIndex: index,
  ModifyIndex: index,
});
const ruleBody = struct("structs.ACLBindingRule", {
  ID: text,
  Description: text,
  AuthMethod: text,
  Selector: text,
  BindType: text,
  BindName: text,
  CreateIndex: index,
  ModifyIndex: index,
});
const legacyBody = struct(
  "structs.ACL",
  { ID: text, Name: text, Type: text, Rules: text, CreateIndex: index, ModifyIndex: index },
  { loose: true },
);
const loginBody = struct("structs.ACLLoginParams", {
  AuthMethod: text,
  BearerToken: text,
  Meta: map(text, "string"),
});

/** Go's zero time. */
const NEVER = "0001-01-01T00:00:00Z";

/**
 * Decodes a token request body. Like the other `/v1/acl/*` decoders below, it throws
 * `JsonDecodeError` and leaves required-field validation to the server.
 */
export function decodeToken(
  body: JsonValue,
  parseTime: (text: string) => number | undefined,
): AclTokenInput {
  const decoded = decodeJson(tokenBody, body);
  const { ExpirationTime: time } = decoded;
  const expiresAt = time === "" || time === NEVER ? undefined : parseTime(time);
  if (time !== "" && time !== NEVER && expiresAt === undefined) {
    throw new JsonDecodeError(
      `parsing time "${JSON.stringify(time)}" as ""2006-01-02T15:04:05Z07:00"": cannot parse "${time}" as "2006"`,
    );
  }
  return {
    accessorId: decoded.AccessorID,
    secretId: decoded.SecretID,
    description: decoded.Description,
    ...toGrants(decoded),
    roles: toLinks(decoded.Roles),
    local: decoded.Local,
    expiresAt,
    expirationTtlNs: Number(decoded.ExpirationTTL),
  };
}

export function decodePolicy(body: JsonValue): Unstored<AclPolicyRow> {
  const decoded = decodeJson(policyBody, body);
  return {
    id: decoded.ID,
    name: decoded.Name,
    description: decoded.Description,
    rules: decoded.Rules,
    datacenters: decoded.Datacenters ?? [],
  };
}

export function decodeRole(body: JsonValue): AclRoleInput {
  const decoded = decodeJson(roleBody, body);
  return {
    id: decoded.ID,
    name: decoded.Name,
    description: decoded.Description,
    ...toGrants(decoded),
  };
}

export function decodeAuthMethod(body: JsonValue): Unstored<AclAuthMethodRow> {
  const decoded = decodeJson(methodBody, body);
  return {
    id: decoded.Name,
    type: decoded.Type,
    displayName: decoded.DisplayName,
    description: decoded.Description,
    maxTokenTtlNs: Number(decoded.MaxTokenTTL),
    tokenLocality: decoded.TokenLocality,
    config: decoded.Config ?? {},
  };
}

export function decodeBindingRule(body: JsonValue): BindingRuleInput {
  const decoded = decodeJson(ruleBody, body);
  return {
    id: decoded.ID,
    description: decoded.Description,
    authMethod: decoded.AuthMethod,
    selector: decoded.Selector,
    bindType: decoded.BindType,
    bindName: decoded.BindName,
  };
}

export function decodeLegacyToken(body: JsonValue): LegacyTokenInput {
  const { ID: id, Name: name, Type: type, Rules: rules } = decodeJson(legacyBody, body);
  return { id, name, type: type || "client", rules };
}

export function decodeLogin(body: JsonValue): {
  readonly authMethod: string;
  readonly bearerToken: string;
  readonly meta: Readonly<Record<string, string>>;
} {
  const decoded = decodeJson(loginBody, body);
  return {
    authMethod: decoded.AuthMethod,
    bearerToken: decoded.BearerToken,
    meta: decoded.Meta ?? {},
  };
}

type Links = Decoded<typeof granted.Policies>;
const toLinks = (links: Links): GrantsInput["policies"] =>
  (links ?? []).map(({ ID: id, Name: name }) => ({ id, name }));

function toGrants(
  decoded: { readonly Policies: Links } & {
    readonly [K in "ServiceIdentities" | "NodeIdentities"]: Decoded<(typeof granted)[K]>;
  },
): GrantsInput {
  return {
    policies: toLinks(decoded.Policies),
    serviceIdentities: (decoded.ServiceIdentities ?? []).map(
      ({ ServiceName: serviceName, Datacenters }) => ({
        serviceName,
        datacenters: Datacenters ?? [],
      }),
    ),
    nodeIdentities: (decoded.NodeIdentities ?? []).map(
      ({ NodeName: nodeName, Datacenter: datacenter }) => ({ nodeName, datacenter }),
    ),
  };
}

const authorizations = list(
  struct("structs.ACLAuthorizationRequest", { Resource: text, Segment: text, Access: text }),
  "structs.ACLAuthorizationRequest",
);

export function decodeAuthorizations(
  body: JsonValue,
): readonly { readonly resource: string; readonly segment: string; readonly access: string }[] {
  return (decodeJson(authorizations, body) ?? []).map(
    ({ Resource: resource, Segment: segment, Access: access }) => ({ resource, segment, access }),
  );
}

const ownToken = struct("api.AgentToken", { Token: text });

/** Decodes a request that sets one of the agent's own tokens at runtime. */
export function decodeAgentToken(body: JsonValue): string {
  return decodeJson(ownToken, body).Token;
}
