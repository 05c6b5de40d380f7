const DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz";
const LENGTH = 25;

/** Reports whether a text has the form of an ID from `generateSwarmId`. */
export function isSwarmId(text: string): boolean {
  return text.length === LENGTH && /^[0-9a-z]+$/.test(text);
}

/** Generates an ID for an orchestrator object: 25 base-36 characters, like Docker's. */
export function generateSwarmId(random: { int(below: number): number }, prefix = ""): string {
  const characters = [...prefix];
  while (characters.length < LENGTH) characters.push(DIGITS.charAt(random.int(DIGITS.length)));
  return characters.join("");
}
