import type { ServerContext } from "./context.ts";

/**
 * Registers gauges for the size of the state and of the cluster, under Consul's names. They are
 * computed when the metrics are read. Dispose of the result to stop updating them.
 */
export function registerUsageMetrics(context: ServerContext): Disposable {
  const { state, members, platform, settings } = context;
  const countMembers = (server: boolean): number =>
    members.members().filter((each) => each.status === "alive" && each.server === server).length;
  const sources: readonly (readonly [name: string, help: string, read: () => number])[] = [
    ["state.nodes", "Nodes in the catalog", () => state.tables.nodes.rows.size],
    ["state.services", "Service names in the catalog", createServiceCounter(context)],
    ["state.service_instances", "Instances in the catalog", () => state.tables.services.rows.size],
    ["state.kv_entries", "Keys in the KV store", () => state.tables.kv.rows.size],
    ["state.config_entries", "Config entries", () => state.tables.objects.rows.configEntries.size],
    ["members.servers", "Live servers", () => countMembers(true)],
    ["members.clients", "Live client agents", () => countMembers(false)],
  ];
  const labels = { datacenter: settings.datacenter };
  const gauges = sources.map(([name, help, read]) => ({
    gauge: platform.metrics.gauge(name, help, labels),
    read,
  }));
  const subscription = platform.metrics.beforeReading?.(() => {
    for (const { gauge, read } of gauges) gauge.set(read());
  });
  return { [Symbol.dispose]: () => subscription?.[Symbol.dispose]() };
}

/** Returns a function that counts service names, and recounts only after services have changed. */
function createServiceCounter({ state }: ServerContext): () => number {
  let counted = { generation: -1, index: -1, count: 0 };
  return () => {
    const { generation, tables } = state;
    const index = tables.indexOf("services");
    if (generation === counted.generation && index === counted.index) return counted.count;
    const names = new Set<string>();
    tables.services.rows.scan("", (_, { service }) => {
      names.add(service);
      return true;
    });
    counted = { generation, index, count: names.size };
    return counted.count;
  };
}
