import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspect } from "node:util";
import { parseRfc3339Time } from "../../../src/lib/platform/index.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../src/lib/util/json.ts";
import * as model from "../../../src/model/index.ts";

// The request types of Consul's Go client, with a sample value for each field. Objects represent
// nested types, except for `MAP`, `PORTS` and `HEADER`, which are leaf values.

const MAP = { key: "x" };
const PORTS = [{ Name: "x", Port: 7, Default: true }];
const HEADER = { key: ["x"] };
const fill = (value: JsonValue, names: string): JsonObject =>
  Object.fromEntries(names.split(/\s+/).map((name) => [name, value]));

const TENANCY = fill("x", "Namespace Partition");
const INDEXES = fill(7, "CreateIndex ModifyIndex");
const LOCALITY = { Locality: fill("x", "Region Zone") };
const MESH_GATEWAY = { MeshGateway: { Mode: "local" } };
const PROXY = {
  ...fill("x", "DestinationServiceName DestinationServiceID LocalServiceAddress"),
  ...fill("x", "LocalServiceSocketPath Mode"),
  ...MESH_GATEWAY,
  LocalServicePort: 7,
  Config: MAP,
  EnvoyExtensions: [MAP],
  TransparentProxy: { OutboundListenerPort: 7, DialedDirectly: true },
  AccessLogs: { Enabled: true },
  Expose: {
    Checks: true,
    Paths: [
      {
        ...fill(7, "ListenerPort LocalPathPort"),
        ...fill("x", "Path Protocol"),
        ParsedFromCheck: true,
      },
    ],
  },
  Upstreams: [
    {
      ...fill("x", "DestinationType DestinationPartition DestinationNamespace DestinationPeer"),
      ...fill("x", "DestinationName Datacenter LocalBindAddress"),
      ...fill("x", "LocalBindSocketPath LocalBindSocketMode"),
      ...MESH_GATEWAY,
      LocalBindPort: 7,
      Config: MAP,
      CentrallyConfigured: true,
    },
  ],
};
const SERVICE = {
  ...TENANCY,
  ...LOCALITY,
  ...fill("x", "Kind ID Address SocketPath"),
  Tags: ["x"],
  Meta: MAP,
  Port: 7,
  Ports: PORTS,
  Weights: { Passing: 7 },
  EnableTagOverride: true,
};
const MESH_SERVICE = { Proxy: PROXY, Connect: { Native: true } };
const PROBE = {
  ...fill("x", "HTTP Method Body TCP UDP TLSServerName"),
  ...fill("7s", "Interval Timeout DeregisterCriticalServiceAfter"),
  ...fill(true, "TLSSkipVerify TCPUseTLS"),
  OSService: "x",
  Header: HEADER,
};
const GRPC_PROBE = { GRPC: "x", GRPCUseTLS: true };
const AGENT_CHECK = {
  ...PROBE,
  ...GRPC_PROBE,
  ...fill("x", "Name Notes Status DockerContainerID Shell H2PING AliasNode AliasService"),
  ...fill(7, "SuccessBeforePassing FailuresBeforeWarning FailuresBeforeCritical"),
  ScriptArgs: ["x"],
  TTL: "7s",
};
const CATALOG_CHECK = {
  ...TENANCY,
  ...fill("x", "Node CheckID Name Status Notes Output ServiceID ServiceName PeerName"),
  ServiceTags: ["x"],
  ExposedPort: 7,
  Definition: { ...PROBE, ...GRPC_PROBE, SessionName: "x" },
};
const NODE = {
  ...fill("x", "ID Node Address Datacenter Partition PeerName"),
  ...LOCALITY,
  TaggedAddresses: MAP,
};
const LINKS = [fill("x", "ID Name")];
const GRANTS = {
  Policies: LINKS,
  ServiceIdentities: [{ ServiceName: "x", Datacenters: ["x"] }],
  NodeIdentities: [fill("x", "NodeName Datacenter")],
  TemplatedPolicies: [{ TemplateName: "x", TemplateVariables: { Name: "x" }, Datacenters: ["x"] }],
};
const ACL_OBJECT = { ...TENANCY, ...INDEXES, Description: "x" };

const decodeTxnOp = (kind: string) => (body: JsonObject) =>
  model.decodeTxn([{ [kind]: { Verb: "set", [kind]: body } }], "dc1");

const REQUESTS: Readonly<Record<string, readonly [(body: JsonObject) => unknown, JsonObject]>> = {
  AgentServiceRegistration: [
    model.decodeServiceDefinition,
    { ...SERVICE, ...MESH_SERVICE, Name: "x", Checks: [{ ...AGENT_CHECK, CheckID: "x" }] },
  ],
  AgentCheckRegistration: [
    model.decodeCheckDefinition,
    { ...AGENT_CHECK, ...TENANCY, ...fill("x", "ID ServiceID") },
  ],
  CatalogRegistration: [
    model.decodeRegistration,
    {
      ...NODE,
      NodeMeta: MAP,
      SkipNodeUpdate: true,
      Service: {
        ...SERVICE,
        ...MESH_SERVICE,
        ...INDEXES,
        ...fill("x", "Service PeerName ContentHash"),
      },
      Check: { ...CATALOG_CHECK, Type: "x" },
      Checks: [CATALOG_CHECK],
    },
  ],
  CatalogDeregistration: [
    model.decodeDeregistration,
    { ...TENANCY, ...fill("x", "Node Datacenter ServiceID CheckID") },
  ],
  NodeTxnOp: [decodeTxnOp("Node"), { ...NODE, Meta: MAP }],
  ServiceTxnOp: [decodeTxnOp("Service"), { ...SERVICE, ...fill("x", "Service PeerName") }],
  CheckTxnOp: [decodeTxnOp("Check"), CATALOG_CHECK],
  KVTxnOp: [
    (body) => model.decodeTxn([{ KV: { Verb: "lock", ...body } }], "dc1"),
    { ...TENANCY, ...fill("x", "Key Session"), Value: "eA==", Flags: 7 },
  ],
  SessionEntry: [
    model.decodeSessionBody,
    {
      ...TENANCY,
      ...fill("x", "Name Node Behavior TTL"),
      ...fill(["x"], "Checks NodeChecks"),
      ServiceChecks: [fill("x", "ID Namespace")],
    },
  ],
  PreparedQueryDefinition: [
    model.decodePreparedQuery,
    {
      ...fill("x", "ID Name Session Token"),
      DNS: { TTL: "x" },
      Template: { ...fill("x", "Type Regexp"), RemoveEmptyTags: true },
      Service: {
        ...TENANCY,
        ...fill("x", "Service SamenessGroup Near Peer"),
        ...fill(["x"], "IgnoreCheckIDs Tags"),
        ...fill(MAP, "NodeMeta ServiceMeta"),
        ...fill(true, "OnlyPassing Connect"),
        Failover: { NearestN: 7, Datacenters: ["x"], Targets: [MAP] },
      },
    },
  ],
  ACLToken: [
    (body) => model.decodeToken(body, parseRfc3339Time),
    {
      ...ACL_OBJECT,
      ...GRANTS,
      ...fill("x", "AccessorID SecretID AuthMethod AuthMethodNamespace"),
      ...fill("2030-01-01T00:00:00Z", "ExpirationTime CreateTime"),
      Roles: LINKS,
      Local: true,
      ExpirationTTL: 7,
      Hash: "eA==",
    },
  ],
  ACLPolicy: [
    model.decodePolicy,
    { ...ACL_OBJECT, ...fill("x", "ID Name Rules"), Datacenters: ["x"] },
  ],
  ACLRole: [model.decodeRole, { ...ACL_OBJECT, ...GRANTS, ...fill("x", "ID Name") }],
  ACLAuthMethod: [
    model.decodeAuthMethod,
    {
      ...ACL_OBJECT,
      ...fill("x", "Name Type DisplayName TokenLocality"),
      MaxTokenTTL: "7s",
      Config: MAP,
      NamespaceRules: [MAP],
    },
  ],
  ACLBindingRule: [
    model.decodeBindingRule,
    {
      ...ACL_OBJECT,
      ...fill("x", "ID AuthMethod Selector BindType BindName"),
      BindVars: { Name: "x" },
    },
  ],
  ACLLoginParams: [model.decodeLoginRequest, { ...fill("x", "AuthMethod BearerToken"), Meta: MAP }],
};

/** Fields that Consul 1.8.7 drops in transactions. */
const DROPPED_FIELD = /^(ServiceTxnOp\.Kind|CheckTxnOp\.Definition\.GRPC(UseTLS)?)$/;
/** Fields that the server sets. Clients send them back when they update an object. */
const OUTPUT_FIELD = /(CreateIndex|ModifyIndex|Hash|CreateTime|^ACLToken\.AuthMethod)$/;

interface FieldCase {
  readonly path: readonly string[];
  /**
   * Two request bodies that contain only this field. `empty` holds an empty value for the field,
   * and `set` holds a non-empty value.
   */
  readonly empty: JsonObject;
  readonly set: JsonObject;
}

function* listFields(type: JsonObject): Generator<FieldCase> {
  for (const [name, sample] of Object.entries(type)) {
    const isList = Array.isArray(sample);
    const item: JsonValue | undefined = isList ? sample[0] : sample;
    if (!isJsonObject(item) || item === MAP || item === HEADER || sample === PORTS) {
      yield { path: [name], empty: { [name]: toEmpty(sample) }, set: { [name]: sample } };
      continue;
    }
    const wrap = (body: JsonObject): JsonObject => ({ [name]: isList ? [body] : body });
    for (const { path, empty, set } of listFields(item))
      yield { path: [name, ...path], empty: wrap(empty), set: wrap(set) };
  }
}

function toEmpty(sample: JsonValue | undefined): JsonValue {
  if (typeof sample === "number") return 0;
  if (typeof sample === "boolean") return false;
  if (typeof sample !== "string") return null;
  return sample === "7s" ? "0s" : "";
}

describe("the request types of the Go client", () => {
  for (const [type, [decode, fields]] of Object.entries(REQUESTS)) {
    it(`accepts every empty field of ${type} and never silently ignores a non-empty one`, () => {
      const ignored: string[] = [];
      for (const { path, empty, set } of listFields(fields)) {
        const name = [type, ...path].join(".");
        const unset = inspect(decode(empty), { depth: null });
        try {
          if (
            inspect(decode(set), { depth: null }) === unset &&
            !OUTPUT_FIELD.test(name) &&
            !DROPPED_FIELD.test(name)
          )
            ignored.push(name);
        } catch (error) {
          assert.match(String(error), RegExp(`(${path.join("|")})( is not supported|")`), name);
        }
      }
      assert.deepEqual(ignored, []);
    });
  }
});
