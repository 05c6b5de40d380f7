import { hostname } from "node:os";
import { basename } from "node:path";

/** Returns the name of this program's main file, and a text that tells its processes apart. */
export function describeOwnProcess(): { readonly name: string; readonly instance: string } {
  const name = basename(process.argv[1] ?? process.title);
  return { name, instance: `${hostname()}:${process.pid}` };
}
