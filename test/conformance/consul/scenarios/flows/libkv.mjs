// Replays, in order, the requests that a Docker daemon sends with
// --cluster-store=consul://HOST:8500.
const dir = "/v1/kv/${p}/docker/network/v1.0";
export default {
  title: "Flow: requests from a libkv client (Docker cluster-store)",
  cleanup: ["PUT /v1/session/destroy/${s}", "PUT /v1/session/destroy/${l}"],
  steps: [
    { do: `GET ${dir}/endpoint/?consistent&recurse=`, note: "an empty directory" },
    {
      do: `PUT ${dir}/endpoint/?flags=0`,
      body: "",
      note: "creates a directory as a key with a trailing slash and no value",
    },
    { do: `GET ${dir}/endpoint/?consistent` },
    { do: `GET ${dir}/endpoint/?consistent&recurse=`, capture: { i: "header.x-consul-index" } },
    { bg: "tree", do: `GET ${dir}/endpoint/?index=\${i}&recurse=&wait=15000ms`, time: [150, 3000] },
    {
      do: `PUT ${dir}/endpoint/n1?cas=0&flags=0`,
      body: '{"id":"n1"}',
      note: "AtomicPut of a new key",
    },
    { await: "tree", note: "WatchTree" },
    {
      do: `PUT ${dir}/endpoint/n1?cas=0&flags=0`,
      body: '{"id":"n1"}',
      note: "fails because the key already exists",
    },
    { do: `GET ${dir}/endpoint/n1?consistent`, capture: { m: "body[0].ModifyIndex" } },
    {
      do: `PUT ${dir}/endpoint/n1?cas=\${m}&flags=0`,
      body: '{"id":"n1","v":2}',
      note: "AtomicPut of an existing key",
    },
    {
      do: `PUT ${dir}/endpoint/n1?cas=\${m}&flags=0`,
      body: '{"id":"n1","v":3}',
      note: "AtomicPut with a stale index",
    },
    {
      do: `DELETE ${dir}/endpoint/n1?cas=\${m}`,
      note: "AtomicDelete with a stale index",
    },
    { do: `GET ${dir}/endpoint/n1?consistent`, capture: { m: "body[0].ModifyIndex" } },
    { do: `DELETE ${dir}/endpoint/n1?cas=\${m}` },
    { do: `GET ${dir}/endpoint/n1?consistent` },
    {
      do: "PUT /v1/session/create",
      body: { Behavior: "delete", LockDelay: "1ms", TTL: "10s" },
      capture: { s: "body.ID" },
      note: "creates a session with Behavior=delete for an ephemeral key",
    },
    {
      do: "PUT /v1/kv/${p}/docker/nodes/10.0.0.1:2376?acquire=${s}&flags=0",
      body: "10.0.0.1:2376",
    },
    { do: "PUT /v1/session/renew/${s}" },
    {
      do: "GET /v1/kv/${p}/docker/nodes?consistent&recurse=",
      capture: { i: "header.x-consul-index" },
    },
    {
      bg: "nodes",
      do: "GET /v1/kv/${p}/docker/nodes?index=${i}&recurse=&wait=15000ms",
      time: [150, 3000],
    },
    { do: "PUT /v1/session/destroy/${s}" },
    { await: "nodes", note: "the node's ephemeral key is deleted" },
    {
      do: "PUT /v1/session/create",
      body: { Name: "Consul API Lock", TTL: "15s" },
      capture: { l: "body.ID" },
      note: "creates a session for a lock",
    },
    { do: "GET /v1/kv/${p}/docker/lock?wait=15000ms" },
    {
      do: "PUT /v1/kv/${p}/docker/lock?acquire=${l}&flags=3304740253564472344",
      body: "",
      note: "acquires the key with the flag value that identifies a lock",
    },
    { do: "GET /v1/kv/${p}/docker/lock?consistent=" },
    { do: "PUT /v1/kv/${p}/docker/lock?release=${l}&flags=3304740253564472344", body: "" },
    { do: "GET /v1/kv/${p}/docker/lock", capture: { m: "body[0].ModifyIndex" } },
    { do: "DELETE /v1/kv/${p}/docker/lock?cas=${m}", note: "the lock is cleaned up" },
    { do: "DELETE /v1/kv/${p}/docker/?recurse=" },
    { do: "GET /v1/kv/${p}/docker/?keys=&separator=" },
  ],
};
