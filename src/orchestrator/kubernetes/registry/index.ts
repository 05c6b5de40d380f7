export { deleteObject } from "./delete.ts";
export { writeObject } from "./requests.ts";
