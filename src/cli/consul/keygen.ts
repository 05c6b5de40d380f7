import { randomBytes } from "node:crypto";
import type { Command } from "../command.ts";

const KEY_BYTES = 32;

export const keygenCommand: Command = {
  usage: "keygen",
  writes: false,
  ignoresStrayWords: true,
  help: "Generates a random 32-byte key in base64, for use as the encrypt setting.",
  async run(_flags, terminal) {
    terminal.print(randomBytes(KEY_BYTES).toString("base64"));
    return 0;
  },
};
