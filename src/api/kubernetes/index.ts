export type * from "./interfaces.ts";
export { KubernetesApiServer } from "./server.ts";
export { TaskBackedPodStreamServer } from "./streams/pod-streams.ts";
export { listObjectFacts } from "./tables/table.ts";
