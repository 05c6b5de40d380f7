// Builds a step that checks how long a query with the current index blocks. Jitter adds up to 1/16
// of the wait time.
const w = (wait, lo, hi, note) => ({
  do: `GET /v1/kv/\${p}/a?index=\${i}&wait=${wait}`,
  time: [lo, hi],
  note,
});
const bad = (wait) => ({ do: `GET /v1/kv/\${p}/a?index=\${i}&wait=${wait}`, time: [0, 1000] });
export default {
  title: "KV: formats of wait and index",
  setup: [
    { do: "PUT /v1/kv/${p}/a", body: "1" },
    { do: "GET /v1/kv/${p}/a", capture: { i: "header.x-consul-index" } },
  ],
  steps: [
    w("300ms", 295, 1300),
    w("0.3s", 295, 1300),
    w("300000us", 295, 1300),
    w("300000000ns", 295, 1300),
    w("0.005m", 295, 1300),
    w("0h0m0.3s", 295, 1300),
    w("1ms", 0, 1000),
    bad("300"),
    bad("0.3"),
    bad("abc"),
    bad("s"),
    bad("10%20s"),
    bad("10S"),
    bad("1d"),
    bad("1s2"),
    bad("--1s"),
    {
      do: "GET /v1/kv/${p}/a?index=18446744073709551615&wait=300ms",
      time: [295, 1300],
      note: "the largest index",
    },
    { do: "GET /v1/kv/${p}/a?index=18446744073709551616&wait=300ms", time: [0, 1000] },
    { do: "GET /v1/kv/${p}/a?index=+5&wait=300ms", time: [0, 1000] },
    { do: "GET /v1/kv/${p}/a?index=1.0&wait=300ms", time: [0, 1000] },
    { do: "GET /v1/kv/${p}/a?index=0x10&wait=300ms", time: [0, 1000] },
    { do: "GET /v1/kv/${p}/a?index=0&wait=20s", time: [0, 3000], note: "index=0 never blocks" },
    { do: "GET /v1/kv/${p}/a?index=1&wait=20s", time: [0, 3000] },
    {
      do: "GET /v1/kv/${p}/missing?index=${i}&wait=300ms",
      time: [295, 1300],
      note: "a query for a missing key blocks on the store's index",
    },
  ],
};
