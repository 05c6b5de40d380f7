export type * from "./interfaces.ts";
export { KubernetesApiServer } from "./server.ts";
