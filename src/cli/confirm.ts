import { createInterface } from "node:readline";

/** Asks a question on the terminal. The end of the input counts as no. */
export async function confirm(question: string): Promise<boolean> {
  process.stdout.write(`? ${question} (y/N) `);
  const lines = createInterface({ input: process.stdin, terminal: false });
  const { value = "" } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^y(es)?$/i.test(value.trim());
}
