export { convertCustomObjects } from "./custom-objects.ts";
export { deleteObject, writeObject } from "./requests.ts";
