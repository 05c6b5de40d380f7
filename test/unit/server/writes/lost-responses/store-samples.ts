import { SAMPLE_AUTOPILOT, sampleQuery, sampleService } from "../../../../support/samples.ts";
import { bytes, node, session } from "../../state/harness.ts";
import type { SampleServer, SampleTable } from "./server.ts";

const CREATE_KEY = { verb: "cas", key: "a", value: bytes("1"), flags: 0, index: 0 };
const REGISTRATION = {
  node: node("n1"),
  skipNodeUpdate: false,
  service: sampleService("web"),
  checks: [],
};
const INSTANCE = { node: "n1", serviceId: "web", checkId: "" };
const SESSION = { session: session({ id: "" }) };
const CONFIG_ENTRY = { kind: "service-defaults", name: "web", fields: "{}" };
const SILENCE = { match: "cluster", durationMs: 3_600_000, comment: "" };
/** The delay keeps the leader from sending anything. */
const RECEIVER = {
  name: "ops",
  spec: {
    type: "webhook",
    url: "http://receiver.invalid/",
    delayMs: 3_600_000,
    severity: "critical",
    uiUrl: "https://kvorum.example.com/ui/",
  },
};

async function register(server: SampleServer): Promise<void> {
  await server.call("Catalog.Register", { registration: REGISTRATION });
}

async function createSession(server: SampleServer): Promise<string> {
  await register(server);
  return server.call("Session.Create", SESSION);
}

function createQuery(server: SampleServer): Promise<string> {
  return server.call("Query.Create", { query: sampleQuery() });
}

export const STORE_SAMPLES: SampleTable = {
  "KV.Apply": {
    "kv.write": () => ({ write: CREATE_KEY, wantsIndex: true }),
    "kv.write (lock)": async (server) => ({
      write: { ...CREATE_KEY, verb: "lock", session: await createSession(server) },
    }),
  },
  "Txn.Apply": {
    txn: () => ({ ops: [{ kind: "kv", op: { ...CREATE_KEY, value: bytes("") } }] }),
    "txn.remove": async (server) => {
      await register(server);
      return {
        ops: [{ kind: "service", verb: "delete", service: REGISTRATION.service, index: 0 }],
      };
    },
    "txn.remove (delete-cas)": async (server) => {
      await register(server);
      const { service } = REGISTRATION;
      const index = server.node.state.catalog.nodeServices("n1").value?.services[0]?.modifyIndex;
      return { ops: [{ kind: "service", verb: "delete-cas", service, index }] };
    },
  },
  "Session.Create": {
    "session.create": async (server) => {
      await register(server);
      return SESSION;
    },
  },
  "Session.Destroy": { "session.destroy": async (server) => ({ id: await createSession(server) }) },
  "Catalog.Register": {
    "catalog.register": () => ({ registration: REGISTRATION }),
    "catalog.sync": () => ({ registration: REGISTRATION, heeds: { service: 0, checks: [] } }),
  },
  "Catalog.Deregister": {
    "catalog.deregister": async (server) => {
      await register(server);
      return { ...INSTANCE, byOwner: true };
    },
    "catalog.remove": async (server) => {
      await register(server);
      return INSTANCE;
    },
  },
  "Catalog.Maintain": {
    "catalog.maintain (start)": async (server) => {
      await register(server);
      return { ...INSTANCE, enable: true, reason: "" };
    },
    "catalog.maintain (end)": async (server) => {
      await register(server);
      await server.call("Catalog.Maintain", { ...INSTANCE, enable: true, reason: "" });
      return { ...INSTANCE, enable: false, reason: "" };
    },
  },
  "Catalog.Dismiss": {
    "catalog.dismiss": async (server) => {
      await register(server);
      await server.call("Catalog.Deregister", { ...INSTANCE, byOwner: true, isExpired: true });
      return { service: "web" };
    },
  },
  "Query.Create": { "query.set": () => ({ query: sampleQuery() }) },
  "Query.Update": {
    "query.set": async (server) => ({
      query: sampleQuery({ id: await createQuery(server), name: "renamed" }),
    }),
  },
  "Query.Delete": { "query.delete": async (server) => ({ id: await createQuery(server) }) },
  "ConfigEntry.Apply": { "config.write": () => ({ entry: CONFIG_ENTRY, cas: 0 }) },
  "ConfigEntry.Delete": {
    "config.write": async (server) => {
      await server.call("ConfigEntry.Apply", { entry: CONFIG_ENTRY });
      return CONFIG_ENTRY;
    },
  },
  "Notify.SetReceiver": { "notify.write": () => RECEIVER },
  "Notify.DeleteReceiver": {
    "notify.write": async (server) => {
      await server.call("Notify.SetReceiver", RECEIVER);
      return { name: RECEIVER.name };
    },
  },
  "Notify.SetSilence": {
    "notify.write": () => SILENCE,
    "notify.write (unmatched)": () => ({ ...SILENCE, match: "unknown" }),
  },
  "Notify.DeleteSilence": {
    "notify.write": async (server) => {
      await server.call("Notify.SetSilence", SILENCE);
      return { match: SILENCE.match };
    },
  },
  "History.Restore": { txn: () => ({ prefix: "", writes: [CREATE_KEY] }) },
  "History.Retain": {
    "history.retain": () => ({ prefix: "a/", limits: { maxAgeMs: 3_600_000, maxBytes: 2 ** 20 } }),
  },
  "History.Purge": { "history.purge": () => ({ key: "a", recurse: false }) },
  "Operator.AutopilotSetConfig": { "autopilot.set": () => ({ config: SAMPLE_AUTOPILOT }) },
};
