import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as client from "../../src/api/client/limits.ts";
import * as http from "../../src/api/consul/limits.ts";
import * as dns from "../../src/api/dns/limits.ts";
import * as gossipCore from "../../src/cluster/gossip/core/limits.ts";
import * as gossip from "../../src/cluster/gossip/limits.ts";
import * as wire from "../../src/cluster/gossip/wire/limits.ts";
import { DEFAULT_TIMING } from "../../src/cluster/raft/core/index.ts";
import * as core from "../../src/cluster/raft/core/limits.ts";
import * as raft from "../../src/cluster/raft/limits.ts";
import { getRaftTiming, getTickMs } from "../../src/cluster/raft/timing.ts";
import * as rpc from "../../src/cluster/rpc/limits.ts";
import * as storage from "../../src/cluster/storage/limits.ts";
import * as lifecycle from "../../src/daemon/lifecycle/limits.ts";
import * as platform from "../../src/lib/platform/limits.ts";
import {
  DEFAULT_MAX_QUERY_WAIT_MS,
  RPC_TIMEOUT_MS,
  WAIT_TIMEOUT_FACTOR,
} from "../../src/model/index.ts";
import * as schema from "../../src/model/kubernetes/schema/limits.ts";
import { BACKUP_LEASE_MS, MAX_STREAM_SEND_BYTES } from "../../src/model/workload/index.ts";
import * as server from "../../src/server/limits.ts";
import * as notify from "../../src/server/notify/limits.ts";
import * as state from "../../src/server/state/limits.ts";
import * as backup from "../../src/workloads/agent/backup/limits.ts";
import * as ingress from "../../src/workloads/agent/network/ingress/limits.ts";
import * as proxy from "../../src/workloads/agent/network/proxy/limits.ts";
import * as tasks from "../../src/workloads/agent/tasks/limits.ts";
import * as transfer from "../../src/workloads/agent/transfer/limits.ts";
import * as compose from "../../src/workloads/api/compose/limits.ts";
import * as docker from "../../src/workloads/api/docker/limits.ts";
import * as acme from "../../src/workloads/orchestrator/acme/limits.ts";
import * as control from "../../src/workloads/orchestrator/control/limits.ts";
import * as registry from "../../src/workloads/orchestrator/kubernetes/registry/limits.ts";
import * as webhooks from "../../src/workloads/orchestrator/kubernetes/webhooks/limits.ts";
import * as orchestrator from "../../src/workloads/orchestrator/limits.ts";
import * as plan from "../../src/workloads/orchestrator/plan/limits.ts";
import * as streams from "../../src/workloads/orchestrator/streams/limits.ts";
import * as transfers from "../../src/workloads/orchestrator/transfers/limits.ts";

const MIN_ELECTION_TIMEOUT_MS = DEFAULT_TIMING.electionTicks * raft.TICK_MS;
const BASE64_RATIO = 4 / 3;

/** Asserts that each value is at most the next one. */
function assertFits(...values: readonly number[]): void {
  assert.ok(values.every(Number.isFinite), `a limit is undefined: ${values}`);
  assert.deepEqual(
    values,
    values.toSorted((a, b) => a - b),
  );
}

/** Asserts that each value is less than the next one. */
function assertIncreasing(...values: readonly number[]): void {
  assertFits(...values);
  assert.equal(new Set(values).size, values.length, `two limits are equal: ${values}`);
}

describe("the limits of Raft", () => {
  it("send heartbeats within the lease, and end the lease before an election", () => {
    for (let raftMultiplier = 1; raftMultiplier <= 10; raftMultiplier++) {
      const timing = getRaftTiming(getTickMs({ raftMultiplier }));
      assertFits(timing.heartbeatTicks, timing.idleHeartbeatTicks, timing.leaseTicks / 2);
      // The leader and the follower can each be off by one tick.
      assertIncreasing(timing.leaseTicks + 2, timing.withholdTicks, timing.electionTicks);
    }
  });

  it("let an idle leader keep followers that have a lower raft_multiplier", () => {
    assertIncreasing(raft.MAX_IDLE_HEARTBEAT_MS, MIN_ELECTION_TIMEOUT_MS);
  });

  it("end a time slice before it counts as a stall or delays a heartbeat", () => {
    assertIncreasing(
      platform.TIME_SLICE_MS,
      raft.LONG_COMMAND_TIME_SLICE_MS,
      platform.EVENT_LOOP_STALL_THRESHOLD_MS,
      raft.HEARTBEAT_MS,
    );
  });

  it("let a follower accept every message that a leader sends", () => {
    assertFits(core.MAX_APPEND_ENTRIES, core.MAX_ENTRIES_PER_RECEIVED_MESSAGE);
    assertFits(core.SNAPSHOT_CHUNK_BYTES, core.MAX_RECEIVED_CHUNK_BYTES);
  });

  it("fit a batch of proposals in the pending proposals", () => {
    assertFits(raft.PROPOSAL_FLUSH_THRESHOLD, core.MAX_APPEND_ENTRIES, raft.MAX_PENDING_PROPOSALS);
    assertFits(raft.MAX_WRITE_BATCH_BYTES, raft.MAX_PENDING_PROPOSAL_BYTES);
  });

  it("retain less of the log than triggers the next snapshot", () => {
    assertIncreasing(
      raft.TRIMMED_LOG_BYTES,
      raft.TRAILING_LOG_BYTES,
      raft.SNAPSHOT_THRESHOLD_BYTES,
      core.MAX_RETAINED_LOG_BYTES,
    );
  });
});

describe("the limits of RPC", () => {
  it("fit the largest log entry in a message", () => {
    assertIncreasing(raft.MAX_ENTRY_BYTES, rpc.MAX_RPC_MESSAGE_BYTES);
  });

  it("stop replication to a slow peer before its messages are dropped", () => {
    assertIncreasing(core.MAX_APPEND_BYTES, core.MAX_INFLIGHT_BYTES, rpc.MAX_QUEUED_RAFT_BYTES);
    assertIncreasing(core.SNAPSHOT_WINDOW_BYTES, rpc.MAX_QUEUED_RAFT_BYTES);
  });

  it("fit a frame in the window of a stream", () => {
    assertFits(rpc.MAX_HELLO_BYTES, rpc.MAX_FRAME_BYTES, rpc.STREAM_WINDOW_BYTES);
  });

  it("detect a dead peer before a call to it times out", () => {
    assertIncreasing(rpc.RPC_CONNECT_TIMEOUT_MS + rpc.HELLO_TIMEOUT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(rpc.PEER_IDLE_TIMEOUT_MS, server.SERVER_FAILURE_TIMEOUT_MS, RPC_TIMEOUT_MS);
  });

  it("keep the address of every server", () => {
    assertFits(core.MAX_SERVERS, rpc.MAX_ADDRESS_BOOK_ENTRIES);
  });
});

describe("the limits of storage", () => {
  it("fit a segment in a write, and a write in LevelDB's memtable", () => {
    assertFits(
      storage.LOG_SEGMENT_TARGET_BYTES,
      raft.MAX_WRITE_BATCH_BYTES,
      storage.WRITE_BUFFER_BYTES,
    );
  });

  it("fit the row of the largest log entry in a snapshot record", () => {
    assertIncreasing(raft.MAX_ENTRY_BYTES, state.MAX_SNAPSHOT_RECORD_BYTES);
  });

  it("read snapshots in whole blocks", () => {
    assert.equal(core.SNAPSHOT_CHUNK_BYTES % storage.SNAPSHOT_BLOCK_BYTES, 0);
    assert.equal(raft.SNAPSHOT_RESTORE_CHUNK_BYTES % storage.SNAPSHOT_BLOCK_BYTES, 0);
  });
});

describe("the limits of the server", () => {
  it("end each wait of a handler before its call times out", () => {
    assertIncreasing(raft.MEMBERSHIP_CHANGE_WAIT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(
      raft.TRANSFER_TIMEOUT_TICKS * getTickMs({ raftMultiplier: 10 }),
      RPC_TIMEOUT_MS,
    );
    assertIncreasing(server.MAX_JOURNAL_WAIT_MS + server.JOURNAL_BATCH_DELAY_MS, RPC_TIMEOUT_MS);
    assertIncreasing(server.MAX_TRACE_WAIT_MS + raft.TRACE_FOLLOWER_ACK_TIMEOUT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(notify.DELIVERY_TIMEOUT_MS, RPC_TIMEOUT_MS);
  });

  it("wait for the default election timeout before reporting an outage", () => {
    const maxElectionTimeoutMs = 2 * MIN_ELECTION_TIMEOUT_MS * raft.DEFAULT_RAFT_MULTIPLIER;
    assertFits(maxElectionTimeoutMs, server.LEADER_CONTACT_TIMEOUT_MS);
    assertFits(maxElectionTimeoutMs, notify.ELECTION_GRACE_MS);
  });

  it("never count an idle server as unresponsive", () => {
    assertIncreasing(
      raft.MAX_IDLE_HEARTBEAT_MS,
      server.SERVER_UNRESPONSIVE_THRESHOLD_MS,
      server.SERVER_FAILURE_TIMEOUT_MS,
    );
  });

  it("remember a deletion for as long as a query or a failed agent can ask for it", () => {
    assertIncreasing(DEFAULT_MAX_QUERY_WAIT_MS * WAIT_TIMEOUT_FACTOR, server.TOMBSTONE_TTL_MS);
    assertFits(server.DEAD_SERVER_TIMEOUT_MS, server.CATALOG_TOMBSTONE_TTL_MS);
  });

  it("fit a result in the caches and in a message", () => {
    assertFits(
      state.READ_PAGE_BYTES,
      state.MAX_WHOLE_READ_BYTES,
      rpc.MAX_REUSED_REPLY_BYTES,
      server.MAX_READ_CACHE_BYTES,
    );
    assertIncreasing(server.MAX_TXN_READ_BYTES, rpc.MAX_RPC_MESSAGE_BYTES);
  });

  it("leave room for other writes during a restore", () => {
    assertIncreasing(
      server.RESTORE_CHUNK_BYTES * server.MAX_RESTORE_CHUNKS_IN_FLIGHT,
      core.MAX_INFLIGHT_BYTES,
    );
  });
});

describe("the limits of HTTP and DNS", () => {
  it("accept no request on the fast path that node:http would reject", () => {
    assertFits(http.FAST_PATH_MAX_HEADER_BYTES, http.MAX_REQUEST_HEADER_BYTES);
  });

  it("time out the head of a request before the whole request", () => {
    assertIncreasing(
      http.TIMEOUT_CHECK_INTERVAL_MS,
      http.READ_HEADER_TIMEOUT_MS,
      http.REQUEST_TIMEOUT_MS,
    );
  });

  it("fit a request body in the pending proposals", () => {
    assertIncreasing(http.MAX_JSON_BYTES, raft.MAX_PENDING_PROPOSAL_BYTES);
  });

  it("stream the same lists that a server sends in pages", () => {
    assert.equal(http.MAX_WHOLE_LIST_ROWS, state.MAX_WHOLE_READ_BYTES / state.MIN_ROW_BYTES);
    assert.equal(
      http.MAX_WHOLE_KEY_LIST_ROWS,
      state.MAX_WHOLE_READ_BYTES / state.MIN_LIGHT_ROW_BYTES,
    );
  });

  it("let a follower forward all queries of a watch stream and of DNS", () => {
    assertIncreasing(
      http.MAX_WATCHES_PER_STREAM + dns.MAX_PENDING_QUERIES,
      rpc.MAX_CALLS_IN_FLIGHT,
      server.MAX_BLOCKING_QUERIES,
    );
  });

  it("let the client library buffer any response of a server", () => {
    assertIncreasing(rpc.MAX_RPC_MESSAGE_BYTES * BASE64_RATIO, client.MAX_CLIENT_RESPONSE_BYTES);
  });
});

describe("the limits of gossip", () => {
  it("fit the largest pool in a push/pull and in a snapshot", () => {
    assertFits(gossipCore.MEMBERS_MAX, wire.MAX_PUSH_PULL_NODES);
    assertFits(
      gossipCore.MEMBERS_MAX * gossip.SNAPSHOT_BYTES_PER_MEMBER,
      gossip.SNAPSHOT_BYTES_MAX,
    );
  });

  it("buffer the largest stream, and leave streams for pings", () => {
    assertIncreasing(wire.MAX_ENCRYPTED_STREAM_BYTES, gossip.MAX_INBOUND_STREAM_BUFFER_BYTES);
    assertIncreasing(gossip.MAX_CONCURRENT_PUSH_PULLS, gossip.MAX_INBOUND_STREAMS);
  });

  it("relay the largest query response", () => {
    assertIncreasing(gossip.QUERY_RESPONSE_MAX_BYTES, gossipCore.MAX_RELAY_MESSAGE_BYTES);
  });
});

describe("the limits of workloads", () => {
  it("end each long poll before its call or its session times out", () => {
    assertIncreasing(streams.STREAM_LONG_POLL_TIMEOUT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(streams.STREAM_LONG_POLL_TIMEOUT_MS, streams.STREAM_IDLE_TIMEOUT_MS);
    assertIncreasing(lifecycle.LOG_POLL_TIMEOUT_MS, orchestrator.LOG_SESSION_IDLE_TIMEOUT_MS);
    assertIncreasing(lifecycle.MAX_DRAIN_RPC_WAIT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(proxy.ROUTING_QUERY_WAIT_MS, RPC_TIMEOUT_MS);
  });

  it("let a node retry before the leader gives up on it", () => {
    assertIncreasing(proxy.RETRY_MAX_MS, orchestrator.ROUTING_WATCHER_IDLE_TIMEOUT_MS);
    assertIncreasing(
      ingress.MAX_BACKEND_ATTEMPTS * proxy.CONNECT_TIMEOUT_MS,
      orchestrator.ROUTING_CONNECT_ATTEMPTS_MS,
    );
    assertIncreasing(transfer.TRANSFER_RETRY_DELAY_MS, transfers.TRANSFER_SILENCE_TIMEOUT_MS);
    assertIncreasing(2 * backup.LEASE_RENEWAL_INTERVAL_MS, BACKUP_LEASE_MS);
  });

  it("end a step before the operation that contains it", () => {
    assertIncreasing(lifecycle.ACTIVATION_TIMEOUT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(webhooks.CONVERSION_TIMEOUT_MS, RPC_TIMEOUT_MS);
    assertIncreasing(lifecycle.NODE_DESCRIPTION_TIMEOUT_MS, lifecycle.ADMISSION_TIMEOUT_MS);
    assertIncreasing(acme.CHALLENGE_ACK_TIMEOUT_MS, acme.ATTEMPT_TIMEOUT_MS);
    assertIncreasing(tasks.ENGINE_PROBE_TIMEOUT_MS, tasks.ENGINE_OUTAGE_THRESHOLD_MS);
  });

  it("fit the largest object in a request", () => {
    assertIncreasing(control.MAX_CONFIG_BYTES * BASE64_RATIO, docker.MAX_BODY_BYTES);
    assertIncreasing(control.MAX_SECRET_BYTES * BASE64_RATIO, docker.MAX_BODY_BYTES);
    assertIncreasing(
      registry.MAX_DATA_BYTES * BASE64_RATIO,
      registry.MAX_OBJECT_BYTES,
      schema.MAX_BODY_BYTES,
      webhooks.MAX_RESPONSE_BYTES,
    );
    assertFits(compose.MAX_UPLOAD_OBJECTS, control.MAX_APPLY_OBJECTS);
  });

  it("fit a batch in the log entry or buffer that receives it", () => {
    assertFits(plan.MAX_NEW_TASKS_PER_PLAN, orchestrator.MAX_ENTRY_CHANGES);
    assertFits(plan.MAX_VOLUME_BINDINGS_PER_PLAN, orchestrator.MAX_ENTRY_CHANGES);
    assertFits(tasks.MAX_STATUSES_PER_REPORT, orchestrator.MAX_TASK_STATUSES_PER_ENTRY);
    assertFits(lifecycle.LOG_CHUNK_BYTES, orchestrator.MAX_LOG_BUFFER_BYTES);
    assertFits(MAX_STREAM_SEND_BYTES, streams.MAX_STREAM_BUFFER_BYTES);
  });

  it("keep the ports of processes apart from published ports", () => {
    assertIncreasing(tasks.PROCESS_PORT_RANGE_END, plan.DYNAMIC_PORT_RANGE_START);
  });
});
