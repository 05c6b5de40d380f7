export { StatusError } from "../../../model/kubernetes/schema/index.ts";
export { ResourceClient } from "./client.ts";
export { editObject, selectEditableFields } from "./edit.ts";
export type * from "./interfaces.ts";
export { KubernetesApiServer } from "./server.ts";
export { listObjectFacts } from "./tables/table.ts";
