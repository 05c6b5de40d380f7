import type { CatalogVerb, KvReadOp, KvWriteOp } from "../../../../src/model/index.ts";
import { json, type Page } from "../page.ts";
import { BOOLEAN, INTEGER, listOf, orNull, ref, STRING } from "../schema.ts";
import { CAS_INDEX_TEXT } from "./catalog.ts";

interface VerbText {
  readonly effect: string;
  readonly failure?: string;
  readonly result?: string;
}

const ENTRY = "The entry";
const METADATA = "The entry without its value";

export const KV_VERBS: Readonly<Record<(KvWriteOp | KvReadOp)["verb"], VerbText>> = {
  set: { effect: "Writes `Value` and `Flags`", result: METADATA },
  cas: {
    effect: "Like `set`, with a condition",
    failure: "The key's `ModifyIndex` is not `Index`. A missing key has index 0",
    result: METADATA,
  },
  lock: {
    effect: "Writes the key, and locks it for `Session`",
    failure: "Another session holds it, a lock delay is running, or `Session` has ended",
    result: METADATA,
  },
  unlock: {
    effect: "Writes the key, and unlocks it",
    failure: "`Session` does not hold it",
    result: METADATA,
  },
  get: { effect: "Reads the key", failure: "It does not exist", result: ENTRY },
  "get-or-empty": {
    effect: "Reads a key that may be missing",
    result: "The entry, with indexes of 0 if it is missing",
  },
  "get-tree": { effect: "Reads all keys with the prefix `Key`", result: "One entry for each key" },
  "check-index": {
    effect: "Requires an unchanged key",
    failure: "It is missing, or its `ModifyIndex` is not `Index`",
    result: METADATA,
  },
  "check-session": {
    effect: "Requires a lock",
    failure: "`Session` does not hold the key",
    result: METADATA,
  },
  "check-not-exists": { effect: "Requires a missing key", failure: "It exists" },
  delete: { effect: "Deletes the key, if it exists" },
  "delete-cas": {
    effect: "Like `delete`, with a condition",
    failure: "The key exists, and its `ModifyIndex` is not `Index`",
  },
  "delete-tree": { effect: "Deletes all keys with the prefix `Key`" },
};

export const CATALOG_VERBS: Readonly<Record<CatalogVerb, VerbText>> = {
  set: {
    effect: "Creates or replaces the entry",
    failure: "The node or instance that it belongs to is missing",
    result: ENTRY,
  },
  cas: {
    effect: "Like `set`, with a condition",
    failure: "`ModifyIndex` differs from the stored one. A missing entry has index 0",
    result: ENTRY,
  },
  get: { effect: "Reads the entry", failure: "It does not exist", result: ENTRY },
  delete: { effect: "Deletes the entry, with the instances and checks that belong to it" },
  "delete-cas": {
    effect: "Like `delete`, with a condition",
    failure: "The entry is missing, or `ModifyIndex` differs",
  },
};

const VERB = { text: "One of the [verbs](#verbs)", isRequired: true };
const CATALOG_VERB = { ...VERB, values: Object.keys(CATALOG_VERBS) };
const TRANSACTION = {
  permission:
    "`key`, `node` or `service` rules, as for the single requests. `check-not-exists` needs `key:write`",
  request: "Operation",
  bodies: { 200: json(ref("TransactionResponse")), 409: json(ref("TransactionResponse")) },
  headers: ["X-Kvorum-Index", "X-Kvorum-Warning"],
} as const;

export const TRANSACTIONS_PAGE: Page = {
  name: "transactions",
  routes: {
    "PUT /v1/txn": {
      ...TRANSACTION,
      details:
        "The consistency modes apply if all operations are reads. A transaction does not block, so `index` and `wait` have no effect.",
      examples: [
        {
          title: "Create one key and write another. `printf blue | base64` prints `Ymx1ZQ==`",
          request: "PUT /v1/txn",
          body: [
            { KV: { Verb: "cas", Key: "app/color", Value: "Ymx1ZQ==", Index: 0 } },
            { KV: { Verb: "set", Key: "app/size", Value: "MTA=" } },
          ],
        },
        {
          title: "A failed condition also cancels the delete before it",
          request: "PUT /v1/txn",
          status: 409,
          body: [
            { KV: { Verb: "delete", Key: "app/size" } },
            { KV: { Verb: "check-not-exists", Key: "app/color" } },
          ],
        },
        {
          title: "Read several keys at the same moment",
          request: "PUT /v1/txn",
          body: [
            { KV: { Verb: "get", Key: "app/size" } },
            { KV: { Verb: "get-or-empty", Key: "app/shape" } },
          ],
        },
        {
          title: "Register a node, an instance and a check",
          omitsResponse: true,
          request: "PUT /v1/txn",
          body: [
            { Node: { Verb: "set", Node: { Node: "db-host", Address: "10.0.0.5" } } },
            { Service: { Verb: "set", Node: "db-host", Service: { Service: "db", Port: 5432 } } },
            {
              Check: { Verb: "set", Check: { Node: "db-host", Name: "alive", Status: "passing" } },
            },
          ],
        },
      ],
    },
    "PUT /v1/expiry/txn": {
      ...TRANSACTION,
      details:
        "This works like `PUT /v1/txn`, but an agent that does not support `ExpiresAfter` refuses the route.",
      examples: [
        {
          title: "Write a key for ten minutes",
          omitsResponse: true,
          request: "PUT /v1/expiry/txn",
          body: [{ KV: { Verb: "set", Key: "banner", Value: "SGk=", ExpiresAfter: "10m" } }],
        },
      ],
    },
  },
  requests: {
    Operation: {
      description: "One step of a transaction. Set exactly one field",
      fields: {
        KV: { text: "An operation on a key or prefix", object: "KeyOperation" },
        Node: { text: "An operation on a node", object: "NodeOperation" },
        Service: { text: "An operation on an instance", object: "ServiceOperation" },
        Check: { text: "An operation on a check", object: "CheckOperation" },
      },
    },
    KeyOperation: {
      description: "An operation on a key or prefix",
      fields: {
        Verb: { ...VERB, values: Object.keys(KV_VERBS) },
        Key: {
          text: "The key or prefix, without URL encoding. Only `delete-tree` accepts an empty one, and then deletes every key",
          isRequired: true,
        },
        Value: "The value to write",
        Flags: "A number of your choice to store with the key, up to 2^64-1",
        Index: "The `ModifyIndex` that `cas`, `delete-cas` and `check-index` expect",
        Session: "The session's ID, for `lock`, `unlock` and `check-session`",
        ExpiresAfter: "For `set` and `cas`: deletes the key after this time, such as `30s` or `7d`",
      },
    },
    NodeOperation: {
      description: "An operation on a node",
      fields: {
        Verb: CATALOG_VERB,
        Node: { text: "The node", object: "TransactionNode", isRequired: true },
      },
    },
    TransactionNode: {
      description: "The node of an operation",
      fields: {
        Node: "The node's name. Required except for a `get` by ID",
        ID: "Its UUID. If this is set, `get` uses it instead of the name",
        Address: "Its IP address or host name",
        Datacenter: { text: "Its datacenter", default: "The agent's" },
        TaggedAddresses: "Its other addresses, such as `wan`",
        Meta: "Its metadata",
        ModifyIndex: CAS_INDEX_TEXT,
      },
      ignored: ["CreateIndex"],
    },
    ServiceOperation: {
      description: "An operation on an instance",
      fields: {
        Verb: CATALOG_VERB,
        Node: { text: "The name of the instance's node", isRequired: true },
        Service: {
          text: "The instance, which is identified by its `ID`",
          object: "CatalogService",
          isRequired: true,
        },
      },
    },
    CheckOperation: {
      description: "An operation on a check",
      fields: {
        Verb: CATALOG_VERB,
        Check: {
          text: "The check, which is identified by its `Node` and `CheckID`",
          object: "CatalogCheck",
          isRequired: true,
        },
      },
    },
  },
  responses: {
    TransactionResponse: {
      description:
        "The outcome of a transaction. The last four fields appear only if all operations are reads",
      fields: {
        Results: [
          orNull(listOf(ref("OperationResult"))),
          "The results in order, or `null` after a failure. An operation can have no result or several, and ACLs can hide some, so match them by key",
        ],
        Errors: [
          orNull(listOf(ref("OperationError"))),
          "The failed operations, or `null` after a success",
        ],
        KnownLeader: [BOOLEAN, "Whether the responding server has a leader", "optional"],
        LastContact: [INTEGER, "Nanoseconds since that server heard from the leader", "optional"],
        Index: [{ ...INTEGER, const: 0 }, "Always 0", "optional"],
        ConsistencyLevel: [{ ...STRING, const: "" }, "Always empty", "optional"],
      },
    },
    OperationResult: {
      description: "One result, which has exactly one field",
      fields: {
        KV: [
          ref("KeyEntry"),
          "A key. Its `Value` is `null` unless the verb starts with `get`",
          "optional",
        ],
        Node: [ref("Node"), "A node", "optional"],
        Service: [ref("Instance"), "An instance", "optional"],
        Check: [ref("Check"), "A check", "optional"],
      },
    },
    OperationError: {
      description: "A failed operation",
      fields: {
        OpIndex: [INTEGER, "Its position in the request, from 0"],
        What: [STRING, "Why it failed"],
      },
    },
  },
};
