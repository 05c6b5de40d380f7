// Makes `process.platform` report another system to Kvorum's own code. Node and the packages still
// see Linux, because their native code is Linux's.
const { platform } = process;
const imitated = process.env.KVORUM_TEST_PLATFORM ?? "darwin";

Object.defineProperty(process, "platform", {
  get() {
    const caller = String(new Error().stack).split("\n")[2] ?? "node:";
    return /node:|\/node_modules\/|\/npm\//.test(caller) ? platform : imitated;
  },
});

// On Linux, Node needs /proc for these two functions. On macOS, they work without it.
const os = require("node:os");
const rss = () => process.resourceUsage().maxRSS * 1024;
process.memoryUsage = () => {
  const heap = require("node:v8").getHeapStatistics();
  const { total_heap_size: heapTotal, used_heap_size: heapUsed, external_memory: external } = heap;
  return { rss: rss(), heapTotal, heapUsed, external, arrayBuffers: external };
};
process.memoryUsage.rss = rss;
os.cpus = () => {
  const stat = require("node:fs").readFileSync("/run/linux/proc/stat", "utf8");
  return stat.match(/^cpu\d.*/gm).map((line) => {
    const [, user, nice, sys, idle, , irq] = line.split(" ").map((ticks) => ticks * 10);
    return { model: "unknown", speed: 0, times: { user, nice, sys, idle, irq } };
  });
};
