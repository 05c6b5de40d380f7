import { INDEX_FIELDS, json, NO_BODY, type Page, TEXT } from "../page.ts";
import { BASE64, BOOLEAN, INTEGER, listOf, orNull, ref, STRING } from "../schema.ts";

const WRITE = {
  permission: "`key:write`",
  bodies: { 200: json(BOOLEAN) },
  headers: ["X-Kvorum-Index"],
} as const;

export const KEYS_PAGE: Page = {
  name: "keys",
  routes: {
    "PUT /v1/kv/*key": {
      ...WRITE,
      details:
        "Each write replaces the value, the flags and the lifetime. To store a file, use curl's `--data-binary @FILE`, because `-d` removes its line breaks. A request can have only one of `cas`, `acquire` and `release`. [Sessions](sessions.md) explains locks.",
      examples: [
        { title: "Write a key", request: "PUT /v1/kv/app/color", body: "blue" },
        {
          title: "Create a key only if it does not exist",
          request: "PUT /v1/kv/app/db/host?cas=0",
          body: "db-1",
        },
        {
          title: "A failed condition also has status 200, so check the body",
          request: "PUT /v1/kv/app/db/host?cas=0",
          body: "db-2",
        },
      ],
    },
    "GET /v1/kv/*key": {
      details:
        "Lists are sorted by key, and can be [paginated](../http-api.md#paginating-keys). A blocking query can also wait for a key that does not exist yet.",
      permission: "`key:read`. With `acl.enable_key_list_policy`, a list needs `key:list`",
      bodies: {
        200: { ...json({ anyOf: [listOf(ref("KeyEntry")), listOf(STRING)] }), ...TEXT },
        404: NO_BODY,
      },
      headers: ["X-Kvorum-Next"],
      examples: [
        { title: "Read a key. The result is a list of one entry", request: "GET /v1/kv/app/color" },
        {
          title: "Set `INDEX` to that `ModifyIndex`, and write only if the key is unchanged",
          request: "PUT /v1/kv/app/color?cas=$INDEX",
          body: "green",
        },
        { title: "Read only the value", request: "GET /v1/kv/app/color?raw" },
        {
          title: "Read all entries under a prefix",
          omitsResponse: true,
          request: "GET /v1/kv/app/db/?recurse",
        },
        { title: "List one level, like a directory", request: "GET /v1/kv/app/?keys&separator=/" },
      ],
    },
    "DELETE /v1/kv/*key": {
      ...WRITE,
      details:
        "A prefix is plain text, so `app?recurse` also deletes `apple`, and an empty prefix deletes every key. `cas` cannot be combined with `recurse`. To learn whether the key existed, send a `get` and a `delete` in one transaction.",
      permission: "`key:write`, with `recurse` for the whole prefix",
      examples: [
        { title: "Delete one key", request: "DELETE /v1/kv/app/color" },
        { title: "Delete a folder", request: "DELETE /v1/kv/app/?recurse" },
      ],
    },
    "PUT /v1/expiry/kv/*key": {
      ...WRITE,
      details:
        "This works like `PUT /v1/kv`. Use it if the request might reach a Consul agent, which would ignore `expires-after` there, but refuses this route.",
      examples: [
        {
          title: "Keep a key for ten minutes",
          request: "PUT /v1/expiry/kv/banner?expires-after=10m",
          body: "Back soon",
        },
      ],
    },
    "GET /v1/expiry/kv/*key": {
      permission: "`key:read`",
      bodies: { 200: json(orNull(ref("KeyLifetime"))) },
      examples: [{ title: "See when the key expires", request: "GET /v1/expiry/kv/banner" }],
    },
  },
  requests: {},
  responses: {
    KeyEntry: {
      description: "A key with its value",
      fields: {
        Key: [STRING, "The full name"],
        Value: [orNull(BASE64), "The value, or `null` if it is empty"],
        Flags: [
          { ...INTEGER, format: "uint64" },
          "The number that was written as `flags`. It has no meaning to Kvorum",
        ],
        Session: [STRING, "The ID of the session that holds the lock", "optional"],
        LockIndex: [
          INTEGER,
          "How often the lock was acquired. A write without `acquire` or `release` resets it to 0",
        ],
        ...INDEX_FIELDS,
        ExpiresAfter: [
          STRING,
          "With `expiry`: the lifetime that the key was written with",
          "optional",
        ],
      },
    },
    KeyLifetime: {
      description: "The lifetime of a key that expires",
      fields: {
        ExpiresAfter: [STRING, "The lifetime that the key was written with"],
        RemainingMs: [INTEGER, "Milliseconds until the key expires"],
      },
    },
  },
};
