export type * from "./interfaces.ts";
export { KubernetesApiServer } from "./server.ts";
export { TaskPodStreams } from "./streams/pod-streams.ts";
