import { INDEX_FIELDS, json, type Page } from "../page.ts";
import { INTEGER, listOf, orNull, ref, STRING, TRUE } from "../schema.ts";

const READ = {
  permission: "`session:read` for the session's node",
  bodies: { 200: json(listOf(ref("Session"))) },
};
const WRITE_PERMISSION = "`session:write` for the session's node";

export const SESSIONS_PAGE: Page = {
  name: "sessions",
  routes: {
    "PUT /v1/session/create": {
      details: "The body is optional.",
      permission: WRITE_PERMISSION,
      request: "SessionRequest",
      bodies: { 200: json(ref("CreatedSession")) },
      examples: [
        {
          title: "Create a session that must be renewed within a minute",
          request: "PUT /v1/session/create",
          body: { Name: "report", TTL: "60s" },
        },
        {
          title: "Set `SESSION` to that ID, and acquire a lock",
          request: "PUT /v1/kv/locks/report?acquire=$SESSION",
          body: "worker-1",
        },
        { title: "See who holds the lock", request: "GET /v1/kv/locks/report" },
      ],
    },
    "PUT /v1/session/renew/*session": {
      ...READ,
      permission: WRITE_PERMISSION,
      details:
        "Call this about twice per TTL. After status 404, stop the work that the locks protect, and create a new session.",
      examples: [{ title: "Restart the TTL", request: "PUT /v1/session/renew/$SESSION" }],
    },
    "GET /v1/session/info/*session": {
      ...READ,
      examples: [
        {
          title: "See whether the session still exists",
          omitsResponse: true,
          request: "GET /v1/session/info/$SESSION",
        },
      ],
    },
    "GET /v1/session/node/*node": {
      ...READ,
      examples: [
        {
          title: "List those of `node-1`",
          omitsResponse: true,
          request: "GET /v1/session/node/node-1",
        },
      ],
    },
    "GET /v1/session/list": {
      ...READ,
      examples: [
        {
          title: "List those of the local datacenter",
          omitsResponse: true,
          request: "GET /v1/session/list",
        },
      ],
    },
    "PUT /v1/session/destroy/*session": {
      details: "This starts the lock delay of each key that it still holds.",
      permission: WRITE_PERMISSION,
      bodies: { 200: json(TRUE) },
      examples: [
        {
          title: "Release the lock first, so that the next holder need not wait",
          request: "PUT /v1/kv/locks/report?release=$SESSION",
        },
        { title: "End the session", request: "PUT /v1/session/destroy/$SESSION" },
      ],
    },
  },
  requests: {
    SessionRequest: {
      description: "The settings of a new session, which cannot be changed later",
      fields: {
        Name: "A label for people. It need not be unique",
        Node: {
          text: "The node that the session belongs to. It must be in the catalog",
          default: "The agent's node",
        },
        TTL: "How long the session is valid after each renewal, from `10s` (`session_ttl_min`) to `24h`. The leader ends it after twice this time, and a new leader starts counting again. Without a TTL, it needs no renewal",
        LockDelay: {
          text: "How long its keys cannot be locked after it ends. At most 60 s take effect, and `0s` turns the delay off. A number below 1000 counts as seconds",
          default: "`15s`",
        },
        Behavior: {
          text: "What happens to its locked keys when it ends: `release` unlocks them, and `delete` deletes them",
          default: "`release`",
          values: ["release", "delete"],
        },
        NodeChecks: {
          text: "IDs of checks on the node. The session ends if one becomes critical or is removed. With `[]`, it survives a failure of the node, so give it a TTL",
          default: '`["serfHealth"]`',
        },
        ServiceChecks: {
          text: "Checks of the node's instances, with the same effect",
          object: "SessionCheck",
        },
        Checks:
          "More check IDs, which apply unless `NodeChecks` is empty. `[]` clears `NodeChecks`",
      },
      ignored: ["ID", "CreateIndex", "ModifyIndex"],
    },
    SessionCheck: {
      description: "A check that a session depends on",
      fields: {
        ID: { text: "The check's ID", isRequired: true },
        Namespace: "Stored and returned, without effect",
      },
    },
  },
  responses: {
    CreatedSession: {
      description: "The result of creating a session",
      fields: { ID: [STRING, "The UUID to pass as `acquire`, and to the other session routes"] },
    },
    Session: {
      description: "A session that has not ended",
      fields: {
        ID: [STRING, "The session's UUID"],
        Name: [STRING, "Its label"],
        Node: [STRING, "The node that it belongs to"],
        LockDelay: [INTEGER, "The lock delay in nanoseconds"],
        Behavior: [STRING, "`release` or `delete`"],
        TTL: [STRING, "The TTL that it was created with, or empty. This is not the remaining time"],
        NodeChecks: [listOf(STRING), "The node checks that it depends on"],
        ServiceChecks: [
          orNull(listOf(ref("SessionCheck"))),
          "The service checks that it depends on",
        ],
        Checks: [listOf(STRING), "Other checks that it depends on", "optional"],
        TaskID: [STRING, "The task that created it with the task's own token", "optional"],
        ...INDEX_FIELDS,
      },
    },
  },
};
