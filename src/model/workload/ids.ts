const DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz";
const LENGTH = 25;

/** Reports whether a text has the form of an ID from `newSwarmId`. */
export function isSwarmId(text: string): boolean {
  return text.length === LENGTH && /^[0-9a-z]+$/.test(text);
}

/** A new id for a row of the orchestrator: 25 characters of base 36, as Docker's own are. */
export function newSwarmId(random: { int(below: number): number }, prefix = ""): string {
  const characters = [...prefix];
  while (characters.length < LENGTH) characters.push(DIGITS.charAt(random.int(DIGITS.length)));
  return characters.join("");
}
