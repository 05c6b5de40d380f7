// The entry point of the proxy's processes, which the build bundles as dist/proxy.mjs.
import { realClock } from "../../../../lib/platform/index.ts";
import { MainProcess } from "./main-process.ts";
import type { ProxyArguments } from "./protocol.ts";
import { Reporter } from "./reporter.ts";
import { runWorker } from "./worker.ts";

// By default, SIGUSR1 opens Node's debugger to every local user.
process.on("SIGUSR1", () => undefined);
process.on("SIGTERM", () => process.exit(0));

const own: ProxyArguments = JSON.parse(process.argv[2] ?? "");
const reporter = new Reporter(realClock);
process.title = `kvorum: proxy ${own.role === "worker" ? "worker" : own.settings.directory}`;
// The agent reads standard error only during the start, because this process outlives it.
process.stderr.on("error", () => undefined);
process.on("uncaughtException", (error) => {
  reporter.createLogger(["error"]).error("The proxy has crashed", { error: error.stack });
  void reporter.flush();
  process.exit(1);
});

if (own.role === "worker") await runWorker(own.settings, reporter);
else await new MainProcess(own, reporter).run();
void reporter.flush();
process.exit(0);
